/** Programs that must compile, and lines that must not. schema-types.test.ts checks this file. */

import { z } from 'zod';
import type { ConnectedClient } from '../../../../include/client.ts';
import type { Collection, Schema, TypedKey } from '../../../../include/client-values.ts';
import type { WorkQueue } from '../../../../include/work-queue.ts';

const split = z.string().transform((text) => text.split(','));
const Route = z.object({ hosts: split, tags: split, up: z.boolean().default(true) });
const Flag = z.object({ level: z.enum(['low', 'high']), up: z.boolean().default(true) });
type Flag = z.output<typeof Flag>;

export async function writeInput(client: ConnectedClient): Promise<void> {
  const routes = client.json('routes/', { schema: Route });
  const input = { hosts: 'a,b', tags: 'x' };
  await routes.put('a', input);
  await routes.create('a', input);
  await routes.update('a', () => input, { raw: true });
  const txn = client.transaction().put(routes.at('a'), input).get(routes.at('a'));
  (await txn.commit()).results[1]?.hosts satisfies string[] | undefined;
  const queue = client.workQueue('jobs', { schema: Route });
  await queue.add(input);
  (await queue.take()).value.hosts satisfies string[];

  const lists = client.json('lists/', { schema: z.array(Route) });
  await lists.update('a', async (old = []) => [...old, input], { raw: true });

  // @ts-expect-error: without raw, an update throws if the schema alters its result
  await routes.update('a', () => input);
  // @ts-expect-error: tags is missing
  await routes.put('a', { hosts: 'a' });
  // @ts-expect-error: a number is neither input nor output
  await routes.update('a', (old) => ({ ...old!, hosts: 1 }));
  // @ts-expect-error: tags is missing
  client.transaction().put(routes.at('a'), { hosts: 'a' });
  // @ts-expect-error: tags is missing
  await queue.add({ hosts: 'a' });
  // @ts-expect-error: a schema without the type of its input does not accept everything
  await client.json('', { schema: Flag as Schema<Flag> }).put('a', 1);
}

/** Code that knows only the output of a schema. */
export async function writeOutput(client: ConnectedClient, stub: Collection<Flag>): Promise<void> {
  const flags = client.json('flags/', { schema: Flag });
  (await flags.update('a', () => ({ level: 'low', up: false }))).value satisfies Flag;
  (await flags.update('a', (old) => ({ ...old!, level: 'high' }))).value satisfies Flag;
  client.transaction().when(flags.at('a'), { value: { level: 'low', up: true } });
  client.transaction().put(flags.at('a'), { level: 'low', up: true });
  flags.at('a') satisfies TypedKey<Flag>;
  client.workQueue('flags', { schema: Flag }) satisfies WorkQueue<Flag>;
  await client.json('trees/', { schema: z.json() }).update('a', (old = null) => [old]);

  const open = <T>(schema: Schema<T>): Collection<T> => client.json('flags/', { schema });
  const read = <T>(collection: Collection<T>): Promise<T | undefined> => collection.get('a');
  (await read(flags)) satisfies Flag | undefined;
  const decode = <T>(key: TypedKey<T>): Promise<T> => key.decode(Buffer.alloc(0));
  (await decode(flags.at('a'))) satisfies Flag;
  const take = <T>(queue: WorkQueue<T>) => queue.take();
  (await take(client.workQueue('flags', { schema: Flag }))).value satisfies Flag;
  const named = client.json<Flag>('flags/', { schema: Flag });
  [flags, named, open(Flag), client.json('flags/')] satisfies Collection<Flag>[];
  stub satisfies typeof named;
  stub satisfies ReturnType<typeof client.json<Flag>>;
  const plain = client.json('', { schema: z.object({ n: z.number() }) });
  client.json<{ n: number }>() satisfies typeof plain;
}

/** Helpers that take their types from a collection or a queue accept the schema's input. */
export function deriveTypes(client: ConnectedClient): void {
  const flags = client.json('flags/', { schema: Flag });
  const routes = client.json('routes/', { schema: Route });
  const queue = client.workQueue('flags', { schema: Flag });
  routes satisfies Collection<z.output<typeof Route>>;
  ({ level: 'low' }) satisfies Parameters<typeof flags.put | typeof flags.create>[1];
  ({ level: 'low' }) satisfies Parameters<typeof queue.add>[0];
  (result: Awaited<ReturnType<typeof flags.update>>): Flag => result.value;
  flags satisfies Pick<Collection<z.input<typeof Flag>>, 'put' | 'create'>;
  queue satisfies Pick<WorkQueue<z.input<typeof Flag>>, 'add'>;
}

export async function updateRaw(client: ConnectedClient): Promise<void> {
  const routes = client.json('routes/', { schema: Route });
  const { value } = await routes.update('a', (old) => ({ ...old!, tags: old!.tags.trim() }), {
    raw: true,
  });
  value.hosts satisfies string;
  const flags = client.json('flags/', { schema: Flag });
  await flags.update('a', async (old = { level: 'low' }) => ({ ...old, level: 'high' }), {
    raw: true,
  });
  await client.json<number>().update('a', (count = 0) => count + 1, { raw: true });
  await routes.update('a', (old) => ({ ...old!, tags: old!.tags.slice(1) }), { ttlSeconds: 1 });
  const output = (old?: z.output<typeof Route>): z.output<typeof Route> => old!;
  // @ts-expect-error: the function receives and returns the input
  await routes.update('a', output, { raw: true });
  const exact = { raw: true, repair: true } as const;
  await routes.update('a', (old) => ({ ...old!, tags: old!.tags.trim() }), exact);
  // This correct call has the same types as one whose variable holds `raw: true`.
  const widened = { raw: false, timeoutMs: 1 };
  await routes.update('a', output, widened);
}

export async function callIndirectly(client: ConnectedClient): Promise<void> {
  const flags = client.json('flags/', { schema: Flag });
  const input = { level: 'low' } as const;
  await flags.put.bind(flags)('a', input);
  const invoke = <A extends unknown[], R>(run: (...args: A) => R, ...args: A): R => run(...args);
  await invoke(flags.put, 'a', input);
  const wrap = <A extends unknown[], R>(run: (...args: A) => R): ((...args: A) => R) => run;
  await wrap(flags.put)('a', input);
}
