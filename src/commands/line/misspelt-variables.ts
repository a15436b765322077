/**
 * Rejects the misspelt variables of a client command, which would otherwise reach another cluster
 * or drop its TLS settings. The environment may have an application's own names too, so only a name
 * that is close to a known one counts.
 */

import { misspeltVariables } from '../../base/suggestions.ts';
import { startupError } from './errors.ts';
import { environmentName, GLOBAL_FLAGS } from './settings.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** The variables that client commands read. */
export const CLIENT_VARIABLES: readonly string[] = [
  ...Object.keys(GLOBAL_FLAGS),
  ...['history', 'watch-key', 'watch-range-end'],
  // Commands that work on a server's files read these, and `config` is close to `conf`.
  ...['conf', 'config', 'data-dir'],
].map(environmentName);

/** Checks the KVORUM_* variables. @throws CommandError */
export function checkClientVariables(environment: Environment): void {
  for (const [name, meant] of misspeltVariables(environment, CLIENT_VARIABLES)) {
    throw unknownVariables([[name, meant]]);
  }
}

/**
 * Checks the ETCDCTL_* variables. Many files set a name of etcdctl v2 beside that of v3, so a
 * misspelling passes if its setting is given too.
 *
 * @throws CommandError
 */
export function checkEtcdctlVariables(environment: Environment, words: readonly string[]): void {
  const flags = new Map(
    Object.keys(GLOBAL_FLAGS).map((flag) => [
      environmentName(flag).replace('KVORUM', 'ETCDCTL'),
      `--${flag}`,
    ]),
  );
  for (const [name, meant] of misspeltVariables(environment, [...flags.keys()])) {
    if (environment[meant] || words.some((word) => word.split('=')[0] === flags.get(meant)))
      continue;
    throw unknownVariables([[name, meant]]);
  }
}

/** Returns the error for these names. Their values are left out, as they may be secret. */
export function unknownVariables(
  found: readonly (readonly [name: string, meant: string | undefined])[],
): Error {
  const names = found.map(([name, meant]) => (meant ? `${name} (did you mean ${meant}?)` : name));
  const [noun, pronoun] = names.length === 1 ? ['variable', 'it'] : ['variables', 'them'];
  return startupError(
    `unknown environment ${noun} ${names.join(', ')}: correct or unset ${pronoun}`,
  );
}
