/** test/extended/workloads/memory.test.ts sends every request on each protocol. */

import { glob } from 'node:fs/promises';
import t from 'tap';
import { FrameType } from '../../include/rpc.ts';
import { REQUEST_TYPES } from '../../src/rpc/codecs/request-table.ts';
import { LOADS } from '../support/memory/loads.ts';
import { wiresOf } from '../support/memory/wires.ts';

const ALL_LOADS = [...LOADS.values()].flat();

t.test('each row of the request table has a native load of its type', async (t) => {
  const typesOf = (type: number): number[] =>
    (LOADS.get(type) ?? [])
      .filter(({ api }) => api === 'native')
      .map((load) => wiresOf(type, load, 'root')[0]!.encode(0)[4]!);
  const missing = Object.entries(FrameType).filter(
    ([, type]) => REQUEST_TYPES.includes(type) && !typesOf(type).includes(type),
  );
  t.strictSame(missing, [], 'add them to test/support/memory/loads.ts');
});

t.test("each method of etcd's API has a load", async (t) => {
  const loaded = new Set(ALL_LOADS.map((load) => load.api === 'etcd' && load.method));
  const methods = new Set<{ name: string }>();
  for await (const path of glob(`${import.meta.dirname}/../../src/etcd/schema/*.ts`)) {
    for (const [name, service] of Object.entries(await import(path))) {
      if (name.endsWith('Service'))
        for (const method of Object.values(service)) methods.add(method);
    }
  }
  t.ok(methods.size > 50);
  t.strictSame(
    [...methods.difference(loaded)].map(({ name }) => name),
    [],
  );
});

t.test('each request of the v2 API has a load over HTTP', async (t) => {
  for (const [name, type] of Object.entries(FrameType)) {
    if (!name.startsWith('V2') || !REQUEST_TYPES.includes(type)) continue;
    t.ok(
      LOADS.get(type)?.some(({ api }) => api === 'http'),
      name,
    );
  }
});

t.test('each load can be encoded on each of its protocols', async (t) => {
  for (const load of ALL_LOADS)
    for (const wire of wiresOf(FrameType.Put, load, 'root')) wire.encode(0);
  t.pass();
});
