/** Rewrites a command line of etcdctl v2 (ETCDCTL_API=2) with the flags of etcdctl v3. */

import { V2_FLAGS, V2_SUBCOMMANDS } from '../keys/v2/subcommands.ts';
import type { TypedLine } from '../line/job-flags.ts';
import { type Flags, GLOBAL_FLAGS } from '../line/settings.ts';
import { positionalPlaces, rewriteFlags, takeFlags } from './words.ts';

/** The global flags that only etcdctl v2 has. */
const GLOBAL_V2_FLAGS = {
  ...V2_FLAGS,
  endpoint: { type: 'string' },
  peers: { alias: 'C', type: 'string' },
  'discovery-srv': { alias: 'D', type: 'string' },
  'ca-file': { type: 'string' },
  'cert-file': { type: 'string' },
  'key-file': { type: 'string' },
  username: { alias: 'u', type: 'string' },
  timeout: { type: 'string' },
  'total-timeout': { type: 'string' },
  // Ignored: the client always starts with the given endpoints.
  'no-sync': { type: 'boolean' },
  version: { alias: 'v', type: 'boolean' },
} as const satisfies Flags;

/** Each v3 flag with the v2 flags that set it, in order of precedence. */
const SOURCES: Readonly<Record<string, readonly string[]>> = {
  endpoints: ['endpoints', 'endpoint', 'peers'],
  'discovery-srv': ['discovery-srv'],
  cacert: ['ca-file'],
  cert: ['cert-file'],
  key: ['key-file'],
  user: ['username'],
  'dial-timeout': ['timeout'],
  'command-timeout': ['total-timeout'],
};

/** Long flags, which etcdctl v2 also accepts with a single dash. */
const LONG_FLAGS: readonly string[] = [
  ...Object.keys({ ...GLOBAL_FLAGS, ...GLOBAL_V2_FLAGS }),
  ...Object.values(V2_SUBCOMMANDS).flatMap(({ flags }) => Object.keys(flags)),
  ...['debug', 'insecure-discovery'],
].filter((name) => name.length > 1);

/** Returns the equivalent line with v3's global flags. Key commands are prefixed with `v2`. */
export function translateV2(
  given: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  const words = withTwoDashes(given);
  const { values, rest } = takeFlags(words, {
    ...GLOBAL_V2_FLAGS,
    endpoints: GLOBAL_FLAGS.endpoints,
  });
  // After the name of a job, -v is rejected instead (job-flags.ts).
  if (values.has('version') && !rest.includes('exec-watch')) return ['version'];
  const lookUp = (name: string): string | undefined =>
    values.get(name)?.at(-1) || environment[`ETCDCTL_${name.toUpperCase().replace('-', '_')}`];
  const flags = Object.entries(SOURCES).flatMap(([name, sources]) => {
    const value = sources.map(lookUp).find((each) => each !== undefined && each !== '');
    return value === undefined ? [] : [`--${name}=${value}`];
  });
  return [...flags, ...translateCommand(rest, values.get('output')?.at(-1))];
}

/** Returns a line as it was typed, but with the command's name in kvorum. */
export function typedV2(given: readonly string[], removed: Flags): TypedLine {
  const words = withTwoDashes(given);
  const isKeyCommand = words.includes('exec-watch');
  return {
    words: isKeyCommand ? ['v2', ...words] : words,
    flags: { ...removed, ...GLOBAL_V2_FLAGS },
  };
}

function withTwoDashes(words: readonly string[]): string[] {
  return rewriteFlags(words, (word) =>
    LONG_FLAGS.some((name) => word.split('=')[0] === `-${name}`) ? `-${word}` : word,
  );
}

function translateCommand(words: readonly string[], output: string | undefined): readonly string[] {
  const places = positionalPlaces(words);
  const [command = '', action = '', , urls] = places.map((at) => words[at]);
  if (Object.hasOwn(V2_SUBCOMMANDS, command)) {
    const format = output === undefined ? [] : [`--output=${output}`];
    return words.toSpliced(places[0]!, 1, 'v2', command, ...format);
  }
  const takesUrls = command === 'member' && (action === 'add' || action === 'update');
  const isPositional = urls !== undefined && !words.includes('--peer-urls');
  return takesUrls && isPositional ? words.with(places[3]!, `--peer-urls=${urls}`) : words;
}
