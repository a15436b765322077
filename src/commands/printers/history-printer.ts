/**
 * Prints a key's history, one entry per line, in every format that supports it.
 *
 * Simple: `revision PUT version "value"` or `revision DELETE`, with the value Go-quoted or in hex.
 * JSON: one object per line.
 */

import type { HistoryEntry } from '../../../include/client.ts';
import { omitEmpty, printJson } from '../../base/go-json.ts';
import { printField, printPairFields } from './field-lines.ts';
import { goQuote, hexString } from './go-quote.ts';
import type { HistoryPrinter, Output } from './printer.ts';

/** Creates the history printer for the simple format. */
export function createSimpleHistoryPrinter(output: Output): HistoryPrinter {
  return {
    history: ({ revision, kind, kv }, { hex }) => {
      output(`${revision} ${kindName(kind)}`);
      if (kv !== undefined) {
        output(` ${kv.version} ${hex ? hexString(kv.value) : goQuote(kv.value)}`);
      }
      output('\n');
    },
  };
}

/** Creates the history printer for the JSON format. */
export function createJsonHistoryPrinter(output: Output): HistoryPrinter {
  return {
    history: ({ revision, kind, kv }) => {
      const put = kv && {
        create_revision: kv.createRevision,
        version: kv.version,
        value: kv.value,
        lease: omitEmpty(kv.lease),
      };
      output(`${printJson({ revision, kind: kindName(kind), ...put })}\n`);
    },
  };
}

/** Creates the history printer for the fields format. */
export function createFieldsHistoryPrinter(output: Output): HistoryPrinter {
  return {
    history: ({ revision, kind, kv }) => {
      printField(output, 'Revision', revision);
      printField(output, 'Kind', kindName(kind));
      if (kv !== undefined) printPairFields(output, '', kv);
      output('\n');
    },
  };
}

function kindName(kind: HistoryEntry['kind']): 'PUT' | 'DELETE' {
  return kind === 'put' ? 'PUT' : 'DELETE';
}
