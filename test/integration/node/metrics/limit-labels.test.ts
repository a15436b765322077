/** Which quotas and rate limits the metrics name, given that they need no login. */

import t, { type Test } from 'tap';
import { LIMITS, type Limits } from '../../../../include/limits.ts';
import { FrameType, PROTOCOL_VERSION, WIRE_VERSION_MIN } from '../../../../include/rpc.ts';
import { writeRequest } from '../../../../src/rpc/codecs/request.ts';
import { enableAuth } from '../../../support/node/admit/auth-fixture.ts';
import { startStage } from '../../../support/node/clients/stage.ts';
import { CLIENT_HELLO, RawClient } from '../../../support/rpc/raw-client.ts';

/** Returns the names in /metrics before and after authentication is enabled. */
async function namesShown(t: Test, limits: Limits): Promise<string[][]> {
  const { client, gateways } = await startStage(t, { limits });
  await client.setQuota('acme/', { hardBytes: 1 });
  await client.setRateLimit({ prefix: 'shop/' }, { watchesMax: 1 });
  await client.setRateLimit({ user: 'annie' }, { watchesMax: 1 });
  const scrape = async () => {
    const text = await (await fetch(`http://${gateways[0]}/metrics`)).text();
    t.match(text, 'kvorum_quota_hard_limit{');
    return ['acme/', 'shop/', 'annie'].filter((name) => text.includes(name));
  };
  const before = await scrape();
  await enableAuth(t, client.endpoints);
  return [before, await scrape()];
}

t.test('by default, metrics name no user, and no prefix under authentication', async (t) => {
  t.strictSame(await namesShown(t, LIMITS), [['acme/', 'shop/'], []]);
});

t.test('--metrics-limit-labels name shows all names', async (t) => {
  const all = ['acme/', 'shop/', 'annie'];
  t.strictSame(await namesShown(t, { ...LIMITS, limitLabels: 'name' }), [all, all]);
});

t.test('a hidden name keeps its label when another limit is deleted', async (t) => {
  const { client, gateways } = await startStage(t);
  for (const [at, name] of ['a', 'b'].entries()) {
    await client.setQuota(name, { hardKeys: 71 + at });
    await client.setRateLimit({ user: name }, { watchesMax: 1 });
  }
  const before = await client.quotas();
  const root = (await enableAuth(t, client.endpoints)) as typeof client;
  const { ids = [] } = await root.quotas();
  t.equal(new Set([...ids, ...before.ids!]).size, 8, 'ids differ, and depend on the secret');
  await root.deleteQuota('a');
  await root.deleteRateLimit({ user: 'a' });
  const text = await (await fetch(`http://${gateways[0]}/metrics`)).text();
  t.match(text, `kvorum_quota_hard_limit{prefix="${ids[1]}",resource="keys"} 72`);
  t.match(text, `kvorum_rate_limit_watches{scope="user",target="${ids[3]}"`);
  t.notOk(text.includes(ids[0]!) || text.includes(ids[2]!));
});

t.test("the previous release's client gets no ids, which it could not decode", async (t) => {
  const { client, endpoint } = await startStage(t);
  await client.setQuota('a', { hardKeys: 1 });
  const { ids = [] } = await client.quotas();
  const hasId = async (version: number): Promise<boolean> => {
    const raw = await RawClient.greet(Number(endpoint.split(':')[1]), { ...CLIENT_HELLO, version });
    t.teardown(() => raw.close());
    raw.write((writer) => writeRequest(writer, 1, { type: FrameType.QuotaList }));
    await raw.heard(2);
    t.equal(raw.lastError, undefined);
    return raw.frames[1]!.body.includes(ids[0]!);
  };
  t.strictSame([await hasId(WIRE_VERSION_MIN), await hasId(PROTOCOL_VERSION)], [false, true]);
});
