/** Parses nested commands: the lines of a txn script and of `watch -i`. */

import yargs from 'yargs';
import { bindBooleanFlags, flagTakesValue, PARSER_CONFIGURATION } from './parser-configuration.ts';
import type { Flags } from './settings.ts';

/**
 * Parses a nested command. It accepts only its own flags, not the global ones.
 *
 * @param isEtcdctl whether boolean flags are parsed as etcdctl parses them
 * @throws Error with yargs' message for an unknown flag
 */
export function parseInnerCommand<T extends Flags>(
  words: readonly string[],
  flags: T,
  isEtcdctl: boolean,
) {
  return yargs()
    .parserConfiguration(PARSER_CONFIGURATION)
    .locale('en')
    .options(flags)
    .help(false)
    .version(false)
    .strictOptions()
    .exitProcess(false)
    .showHelpOnFail(false)
    .fail((text, failure) => {
      throw failure ?? new Error(text);
    })
    .parseSync(isEtcdctl ? bindBooleanFlags(words, (word) => flagTakesValue(word, flags)) : words);
}
