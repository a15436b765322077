/** A member holds 1,000 tenants, each with a user, a role and three limits of each kind. */

import t from 'tap';
import { AuthAction, PREFIX_QUOTAS_MAX, RATE_LIMITS_MAX } from '../../../../include/kvstore.ts';
import { ErrorCode, PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { clientOf, enableAuth, grant, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { http, startStage } from '../../../support/node/clients/stage.ts';
import { until } from '../../../support/wait.ts';

const TENANTS = Array.from({ length: 1_000 }, (_, slot) => `tenant-${slot}`);

t.test('1,000 tenants fit, and each meets only its own limits', async (t) => {
  const { endpoint, gateways, member } = await startStage(t);
  await until(() => member.store.clusterVersion() === PROTOCOL_VERSION);
  const root = await enableAuth(t, [endpoint]);
  const passwordHash = await root.hashPassword(PASSWORD, 4);
  const addTenant = (user: string) => [
    root.changeAuth({ action: AuthAction.UserAdd, user, passwordHash }),
    root.changeAuth({ action: AuthAction.RoleAdd, role: user }),
    root.changeAuth(grant(user, `/${user}/`, `/${user}0`)),
    root.changeAuth({ action: AuthAction.UserGrantRole, user, role: user }),
    ...['', 'events/', 'secrets/'].map((part) =>
      root.setQuota(`/${user}/${part}`, { hardKeys: 1_000, hardBytes: 1e8 }, { wait: false }),
    ),
    root.setRateLimit({ user }, { requestsPerSecond: 1_000, watchesMax: 2 }),
    root.setRateLimit({ prefix: `/${user}/` }, { bytesPerSecond: 1e6 }),
    root.setRateLimit({ prefix: `/${user}/events/` }, { watchesMax: 1 }),
  ];
  for (let from = 0; from < TENANTS.length; from += 20) {
    await Promise.all(TENANTS.slice(from, from + 20).flatMap(addTenant));
  }
  const tooMany = { code: ErrorCode.TooManyLimits };
  await t.rejects(root.setQuota('/more/', { hardKeys: 1 }), tooMany);
  await t.rejects(root.setRateLimit({ user: 'more' }, { watchesMax: 1 }), tooMany);

  const { quotas, rateLimits, ids } = await root.quotas();
  t.strictSame([quotas.length, rateLimits.length], [PREFIX_QUOTAS_MAX, RATE_LIMITS_MAX]);
  t.equal(new Set(ids).size, PREFIX_QUOTAS_MAX + RATE_LIMITS_MAX);
  const metrics = await http(`${gateways[0]}/metrics`);
  t.equal(metrics.match(/^kvorum_quota_used{/gm)?.length, 2 * PREFIX_QUOTAS_MAX);
  t.equal(metrics.match(/^kvorum_rate_limit_exceeded_total{/gm)?.length, RATE_LIMITS_MAX);

  for (const user of ['tenant-1', 'tenant-10', 'tenant-999']) {
    const tenant = clientOf(t, [endpoint], { user, password: PASSWORD });
    const own = await tenant.quotas();
    t.strictSame([own.quotas.length, own.rateLimits.length], [3, 3]);
    await t.rejects(tenant.get('/tenant-2/a'), { code: ErrorCode.PermissionDenied });
    await tenant.watch(`/${user}/events/a`).created;
    await t.rejects(tenant.watch(`/${user}/events/b`).created, new RegExp(`"/${user}/events/"`));
    await tenant.watch(`/${user}/pods/a`).created;
    await t.rejects(tenant.watch(`/${user}/pods/b`).created, new RegExp(`user "${user}"`));
  }
});
