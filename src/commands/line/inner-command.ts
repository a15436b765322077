/** Commands within a command: the lines of a txn script and of `watch -i`. */

import yargs from 'yargs';
import { bindSwitches, isValued, PARSER_CONFIGURATION } from './parser-configuration.ts';
import type { Flags } from './settings.ts';

/**
 * Reads the words of a command within a command: its own flags only, no global ones.
 *
 * @param isEtcdctl whether boolean flags are read as etcdctl reads them
 * @throws Error with yargs' words for a flag that it does not have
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
    .parseSync(isEtcdctl ? bindSwitches(words, (word) => isValued(word, flags)) : words);
}
