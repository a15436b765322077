/** Compares a gateway that caches v2 responses with one that does not. */

import t from 'tap';
import { createRandom, generateSeed } from '../../../../src/base/random.ts';
import {
  createStateVersionMemory,
  type StateVersionMemory,
} from '../../../../src/rpc/connections/state-version.ts';
import { gatewayFor } from '../../../support/gateway/test-gateway.ts';
import { type V2Answer, type V2Gateway, v2At } from '../../../support/gateway/v2/ask.ts';
import { clientOf, enableAuth } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

const STEPS = 300;

const PATHS = ['a', 'b', 'd', 'd/a', 'd/b', '_h'] as const;
const QUERIES = ['', '', '?recursive=true', '?quorum=true'] as const;

/** Changes, `PATH` being one of PATHS. */
const CHANGES: readonly (readonly [method: string, target: string, form?: string])[] = [
  ['PUT', '/v2/keys/PATH', 'value=1'],
  ['PUT', '/v2/keys/PATH', 'value=é'],
  ['PUT', '/v2/keys/PATH', 'value=2&ttl=100'],
  ['PUT', '/v2/keys/PATH', 'value=3&ttl=1'],
  ['POST', '/v2/keys/d', 'value=4'],
  ['DELETE', '/v2/keys/PATH?recursive=true'],
];

/** Returns a response without its Date header. */
function timeless({ status, headers, text }: V2Answer): V2Answer {
  const { date: _, ...rest } = headers;
  return { status, headers: rest, text };
}

t.test('cached responses equal uncached ones after any change', async (t) => {
  const stateVersion = createStateVersionMemory();
  const { endpoint, member } = await LoneMember.start(t, { stateVersion });
  const open = async (more: { readonly stateVersion?: StateVersionMemory }): Promise<V2Gateway> => {
    const gateway = await gatewayFor(t, endpoint, member.options.clusterId, {
      hasV2: true,
      ...more,
    });
    return v2At(t, gateway.ports[0]!);
  };
  const [keeping, asking] = [await open({ stateVersion }), await open({})];
  const seed = generateSeed();
  t.comment(`seed ${seed}`);
  const random = createRandom(seed);
  const one = <T>(of: readonly T[]): T => of[random.below(of.length)]!;

  const native = clientOf(t, [endpoint]);
  let sameCount = 0;
  const compare = async (): Promise<void> => {
    const target = `/v2/keys/${one(PATHS)}${one(QUERIES)}`;
    const before = timeless(await asking.ask('GET', target));
    const answers = [await keeping.ask('GET', target), await keeping.ask('GET', target)];
    const after = timeless(await asking.ask('GET', target));
    // Skip the comparison if a time-dependent value, such as a TTL, has just changed.
    if (JSON.stringify(before) !== JSON.stringify(after)) return;
    sameCount += 1;
    for (const answer of answers) t.strictSame(timeless(answer), after, target);
  };
  for (let step = 0; step < STEPS; step += 1) {
    // Every log entry changes the response headers.
    if (random.below(20) === 0) await native.put('a', String(step));
    else if (random.below(3) === 0) {
      const [method, target, form] = one(CHANGES);
      await one([keeping, asking]).ask(method, target.replace('PATH', one(PATHS)), form);
    } else await compare();
  }
  t.ok(sameCount > STEPS / 3, `${sameCount} were compared`);

  await keeping.ask('PUT', '/v2/keys/a', 'value=secret');
  for (let time = 0; time < 2; time += 1) {
    t.match(await keeping.ask('GET', '/v2/keys/a'), { status: 200, text: /secret/ });
  }
  await enableAuth(t, [endpoint]);
  t.match(await keeping.ask('GET', '/v2/keys/a'), { status: 401 });
});
