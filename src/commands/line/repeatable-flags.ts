/** Lets the list flags of a command be repeated, while the last of any other flag still wins. */

import type { Argv } from 'yargs';
import { PARSER_CONFIGURATION } from './parser-configuration.ts';
import type { Flags } from './settings.ts';

/** Configures a command's parser. Call it before the flags are declared. */
export function withRepeatableFlags<T>(parser: Argv<T>, flags: Flags): Argv<T> {
  const keepLast = (argv: Record<string, unknown>): void => {
    for (const [name, value] of Object.entries(argv)) {
      // yargs also stores each flag under its name in camel case.
      const flag = flags[name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)];
      const isList = name === '_' || name === '--' || flag?.array === true;
      if (Array.isArray(value) && !isList) argv[name] = value.at(-1);
    }
  };
  return parser
    .parserConfiguration({ ...PARSER_CONFIGURATION, 'duplicate-arguments-array': true })
    .middleware(keepLast, true);
}
