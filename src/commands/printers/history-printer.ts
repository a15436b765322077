/**
 * Prints a key's history, one entry per line, in every format that supports it.
 *
 * Simple: `revision PUT version "value"` or `revision DELETE`, with the value Go-quoted or in hex.
 * The time, if any, comes first. JSON: one object per line.
 */

import type { HistoryEntry } from '../../../include/client.ts';
import { NO_TIME } from '../../../include/kvstore.ts';
import { omitEmpty, printJson } from '../../base/go-json.ts';
import { printField, printPairFields } from './field-lines.ts';
import { goQuote, hexString } from './go-quote.ts';
import type { HistoryPrinter, Output } from './printer.ts';

/** Creates the history printer for the simple format. */
export function createSimpleHistoryPrinter(output: Output): HistoryPrinter {
  return {
    history: ({ revision, kind, kv, timeMs }, { hex }) => {
      if (timeMs !== undefined) output(`${timeText(timeMs) ?? '-'} `);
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
    history: ({ revision, kind, kv, timeMs }) => {
      const put = kv && {
        create_revision: kv.createRevision,
        version: kv.version,
        value: kv.value,
        lease: omitEmpty(kv.lease),
      };
      output(`${printJson({ revision, kind: kindName(kind), ...put, time: timeText(timeMs) })}\n`);
    },
  };
}

/** Creates the history printer for the fields format. */
export function createFieldsHistoryPrinter(output: Output): HistoryPrinter {
  return {
    history: ({ revision, kind, kv, timeMs }) => {
      printField(output, 'Revision', revision);
      printField(output, 'Kind', kindName(kind));
      if (timeMs !== undefined) printField(output, 'Time', timeText(timeMs) ?? '');
      if (kv !== undefined) printPairFields(output, '', kv);
      output('\n');
    },
  };
}

function timeText(timeMs: number = NO_TIME): string | undefined {
  return timeMs === NO_TIME ? undefined : new Date(timeMs).toISOString();
}

function kindName(kind: HistoryEntry['kind']): 'PUT' | 'DELETE' {
  return kind === 'put' ? 'PUT' : 'DELETE';
}
