/** Runs an update of this build's library on a stored text. */

import { jsonCodec } from '../../../../src/client/values/codecs.ts';
import { createCollection } from '../../../../src/client/values/collection.ts';
import { writtenBy } from './update-table.ts';

/** Resolves with the text that is stored afterwards. */
export async function updated(text, change, schema, options?) {
  return (await writtenBy({ createCollection, jsonCodec }, text, change, schema, options)) ?? text;
}
