/**
 * Replaces the string-width package for yargs. Every character in the help texts is one column
 * wide, and the real package creates an Intl.Segmenter on load, which adds 10 ms to every start.
 */

import { stripVTControlCharacters } from 'node:util';

export default function stringWidth(text: string): number {
  return stripVTControlCharacters(text).length;
}
