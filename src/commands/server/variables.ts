/** Rejects KVORUM_* variables that a server does not know, which are usually misspelled. */

import { closestMatch, misspeltVariables } from '../../base/suggestions.ts';
import { SETTING_NAMES } from '../../server/settings/table.ts';
import { CLIENT_VARIABLES, unknownVariables } from '../line/misspelt-variables.ts';
import { environmentName } from '../line/settings.ts';

/** The variables of `serve` and `dev`. The two commands often share an environment. */
const SERVER_VARIABLES = [...SETTING_NAMES, 'config', 'tls'].map(environmentName);

const KNOWN_VARIABLES = [
  ...SERVER_VARIABLES,
  ...CLIENT_VARIABLES,
  // `lock` and `service watch` set these for their jobs.
  ...['lock-token', 'service', 'service-addresses'].map(environmentName),
  // These select a release, in the Compose file and in many images.
  ...['image', 'version'].map(environmentName),
];

/** Variables that Kubernetes sets for a Service named `kvorum`, `kvorum-client` or the like. */
const SERVICE_PATTERN =
  /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$/;

/** Stops the start, because a setting that is dropped may be a protection. @throws CommandError */
export function checkVariables(environment: Readonly<Record<string, string | undefined>>): void {
  // The prefix may be misspelled too.
  const misspelt = misspeltVariables(environment, SERVER_VARIABLES);
  const unknown = Object.entries(environment)
    .filter(([name]) => name.startsWith('KVORUM_') || misspelt.has(name))
    .filter(([name, value = '']) => !isExpected(name, value))
    .map(([name]) => [name, misspelt.get(name) ?? closestMatch(name, KNOWN_VARIABLES)] as const);
  if (unknown.length > 0) throw unknownVariables(unknown);
}

function isExpected(name: string, value: string): boolean {
  if (value === '' || KNOWN_VARIABLES.includes(name)) return true;
  return SERVICE_PATTERN.test(name) || (name.endsWith('_PORT') && value.includes('://'));
}
