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

/**
 * Checks the variables of a command line. A misspelling passes if its setting is given too, because
 * it may be a script's own variable, or the name that etcdctl v2 reads.
 *
 * @param onlyFlags if given, only the variables of these flags matter to the command
 * @throws CommandError
 */
export function checkClientVariables(
  environment: Environment,
  words: readonly string[],
  prefix: 'KVORUM' | 'ETCDCTL' = 'KVORUM',
  onlyFlags?: readonly string[],
): void {
  const names =
    prefix === 'KVORUM' ? CLIENT_VARIABLES : Object.keys(GLOBAL_FLAGS).map(environmentName);
  const withPrefix = (name: string): string => name.replace('KVORUM', prefix);
  const flagged = words
    .filter((word) => word.startsWith('--'))
    .map((word) => withPrefix(environmentName(word.slice(2).split('=')[0]!)));
  for (const [name, meant] of misspeltVariables(environment, names.map(withPrefix))) {
    if (onlyFlags && !onlyFlags.map(environmentName).includes(meant)) continue;
    if (!environment[meant] && !flagged.includes(meant)) throw unknownVariables([[name, meant]]);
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
