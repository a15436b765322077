/**
 * Lists the public surface of a release, or of today's source, by asking the running program.
 * Names that appear only under particular conditions are found in the source's string literals.
 */

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { exportedNames } from './exported-names.ts';
import { listRoutes } from './routes.ts';

/** Lists of names, each sorted. */
export type Surface = {
  /** `lease grant` */
  readonly commands: readonly string[];
  /** `get --prefix`, `txn -i`; a global flag has no command. */
  readonly flags: readonly string[];
  readonly variables: readonly string[];
  /** `GET /health`, `POST /v3/kv/put`, `gRPC /etcdserverpb.KV/Put` */
  readonly routes: readonly string[];
  readonly metrics: readonly string[];
  /** `kvorum connect`, `kvorum ErrorCode.NoLeader`, `kvorum Client.put`, `kvorum/raft step` */
  readonly exports: readonly string[];
};

/** A release to examine. */
export type Subject = {
  /** Holds src/ and proto/. */
  readonly directory: string;
  /** Runs a command line and returns its standard output. */
  readonly run: (args: readonly string[]) => Promise<string>;
  /** `host:port` of the client ports of a running cluster. */
  readonly clientEndpoints: readonly string[];
  /** The environment variables that the program has read. */
  readonly variablesRead: readonly string[];
};

const ENTRY_POINTS = { kvorum: 'src/kvorum.ts', 'kvorum/raft': 'src/raft.ts' };

const VARIABLE = /^(?:KVORUM|ETCD|ETCDCTL)_[A-Z0-9_]+$/;

/** A variable in the source: a string, a property that is read, or a key for a child process. */
const VARIABLE_IN_SOURCE =
  /(?:'|environment\.|^ +|\{ |, )((?:KVORUM|ETCD|ETCDCTL)_\w+)(?=['\s:;)])/gm;

/** Lists the surface. */
export async function describeSurface(subject: Subject): Promise<Surface> {
  const { directory, clientEndpoints, variablesRead } = subject;
  const source = readSource(directory);
  const inSource = (pattern: RegExp): string[] => [...source.matchAll(pattern)].map((m) => m[1]!);
  const constants = new Set(inSource(/\bconst ([A-Z_]+)\b/g));
  const variables = [...variablesRead, ...inSource(VARIABLE_IN_SOURCE)];
  const { commands, flags } = await listCommands(subject.run);
  return {
    commands: sorted(commands),
    flags: sorted(flags),
    variables: sorted(variables.filter((name) => VARIABLE.test(name) && !constants.has(name))),
    routes: sorted(await listRoutes(clientEndpoints[0]!, source, readAll(directory, 'proto/*'))),
    metrics: sorted([
      ...(await listMetrics(clientEndpoints)),
      ...inSource(/'((?:kvorum|etcd|grpc)_[a-z0-9_]+_[a-z0-9]+)'/g),
    ]),
    exports: sorted(await listExports(directory)),
  };
}

/** Returns the source of the program, without block comments. */
export function readSource(directory: string): string {
  return readAll(directory, '{src,include}/**/*.ts').replace(/\/\*[\s\S]*?\*\/\n/g, '');
}

function sorted(names: readonly string[]): string[] {
  return [...new Set(names)].sort();
}

function readAll(directory: string, pattern: string): string {
  const paths = globSync(pattern, { cwd: directory });
  return paths.map((path) => readFileSync(join(directory, path), 'utf8')).join('\n');
}

async function listCommands(run: Subject['run']) {
  const complete = async (...words: string[]): Promise<string[]> =>
    (await run(['__complete', ...words])).split('\n').filter((word) => word !== '');
  const flagsOf = async (words: readonly string[]): Promise<string[]> => {
    const letters = (await run([...words, '--help'])).match(/(?<=^ +)-\w(?=, --)/gm) ?? [];
    return [...(await complete(...words, '--')), ...letters];
  };
  const globals = await flagsOf([]);
  const commands: string[] = [];
  const flags = [...globals];
  const visit = async (parent: readonly string[]): Promise<void> => {
    for (const word of await complete(...parent, '')) {
      if (word === 'help') continue;
      const words = [...parent, word];
      commands.push(words.join(' '));
      const own = (await flagsOf(words)).filter((flag) => !globals.includes(flag));
      flags.push(...own.map((flag) => [...words, flag].join(' ')));
      if (parent.length === 0) await visit(words);
    }
  };
  await visit([]);
  return { commands, flags };
}

async function listMetrics(endpoints: readonly string[]): Promise<string[]> {
  const pages = endpoints.map(async (at) => (await fetch(`http://${at}/metrics`)).text());
  return (await Promise.all(pages)).flatMap((page) => page.match(/(?<=^# TYPE )\S+/gm) ?? []);
}

async function listExports(directory: string): Promise<string[]> {
  const names: string[] = [];
  for (const [entry, file] of Object.entries(ENTRY_POINTS)) {
    const path = join(directory, file);
    const values: Record<string, unknown> = await import(pathToFileURL(path).href);
    const members = Object.entries(values).flatMap(([name, value]) => membersOf(name, value));
    const own = [...exportedNames(path), ...members];
    if (entry === 'kvorum') {
      const client = (values.connect as (options: object) => { close(): Promise<void> })({
        endpoints: ['127.0.0.1:1'],
      });
      own.push(...membersOf('Client', client));
      await client.close();
    }
    names.push(...own.map((name) => `${entry} ${name}`));
  }
  return names;
}

/** Lists the properties of a plain object, such as the values of an enumeration. */
function membersOf(name: string, value: unknown): string[] {
  if (value?.constructor !== Object) return [];
  return Object.entries(value).flatMap(([key, member]) => [
    `${name}.${key}`,
    ...membersOf(`${name}.${key}`, member),
  ]);
}
