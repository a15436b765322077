/** Detects KVORUM_* variables that a server does not know, which are usually misspelled. */

import { closestMatch } from '../../base/suggestions.ts';
import { SETTING_NAMES } from '../../server/settings/table.ts';
import { environmentName, GLOBAL_FLAGS } from '../line/settings.ts';

/** The variables of `serve` and `dev`. The two commands often share an environment. */
const SERVER_VARIABLES = [...SETTING_NAMES, 'config', 'tls'].map(environmentName);

const CLIENT_VARIABLES = [...Object.keys(GLOBAL_FLAGS), 'history'].map(environmentName);

/** Variables that `lock`, `watch` and `service watch` read, or set for the commands they run. */
const CLIENT_PATTERN = /^KVORUM_(LOCK_|WATCH_|SERVICE$|SERVICE_ADDRESSES$)/;

/** Variables that Kubernetes sets for a Service named `kvorum`, `kvorum-client` or the like. */
const SERVICE_PATTERN =
  /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$/;

/** Returns a warning for each unknown variable. Values are left out, as they may be secret. */
export function checkVariables(
  environment: Readonly<Record<string, string | undefined>>,
): string[] {
  return Object.entries(environment)
    .filter(([name, value = '']) => name.startsWith('KVORUM_') && !isExpected(name, value))
    .map(([name]) => {
      const near = closestMatch(name, SERVER_VARIABLES);
      const hint = near === undefined ? '' : ` (did you mean ${near}?)`;
      return `unknown environment variable ${name} is ignored${hint}`;
    });
}

function isExpected(name: string, value: string): boolean {
  if (value === '' || SERVER_VARIABLES.includes(name)) return true;
  if (CLIENT_VARIABLES.includes(name) || CLIENT_PATTERN.test(name)) return true;
  return SERVICE_PATTERN.test(name) || (name.endsWith('_PORT') && value.includes('://'));
}
