/**
 * Prints watch events in every format that supports them. A watch can move between nodes, so its
 * header in the JSON and fields formats contains only the revision.
 *
 * Source: etcdctl 3.4 watch.
 */

import { EventKind, type WatchEvent } from '../../../include/kvstore.ts';
import { type Json, omitEmpty, printJson } from '../../base/go-json.ts';
import { printField, printPairFields } from './field-lines.ts';
import { pairJson } from './json-parts.ts';
import { printPair } from './pair-lines.ts';
import type { Output, WatchPrinter } from './printer.ts';

/** Returns the name of an event type. */
export function eventName(kind: EventKind): 'PUT' | 'DELETE' {
  return kind === EventKind.Put ? 'PUT' : 'DELETE';
}

/** Creates the watch printer for the simple format. */
export function createSimpleWatchPrinter(output: Output): WatchPrinter {
  return {
    watch: ({ events }, style) => {
      for (const { kind, kv, prevKv } of events) {
        output(`${eventName(kind)}\n`);
        if (prevKv !== undefined) printPair(output, prevKv, style);
        printPair(output, kv, style);
      }
    },
    watchCancelled: () => {},
    observed: (pair, style) => printPair(output, pair, style),
  };
}

/** Creates the watch printer for the JSON format. */
export function createJsonWatchPrinter(output: Output): WatchPrinter {
  const print = (revision: number, events: readonly Json[], compactRevision: number): void => {
    const response = {
      Header: { revision: omitEmpty(revision) },
      Events: events,
      CompactRevision: compactRevision,
      Canceled: compactRevision > 0,
      Created: false,
    };
    output(`${printJson(response)}\n`);
  };
  return {
    watch: ({ revision, events }) => print(revision, events.map(eventJson), 0),
    watchCancelled: (compactRevision) => print(0, [], compactRevision),
    observed: (pair) => {
      const response = { header: { revision: pair.modRevision }, kvs: [pairJson(pair)] };
      output(`${printJson(response)}\n`);
    },
  };
}

/** Creates the watch printer for the fields format. */
export function createFieldsWatchPrinter(output: Output): WatchPrinter {
  return {
    watch: ({ revision, events }) => {
      printField(output, 'Revision', revision);
      for (const { kind, kv, prevKv } of events) {
        printField(output, 'Type', eventName(kind));
        if (prevKv !== undefined) printPairFields(output, 'Prev', prevKv);
        printPairFields(output, '', kv);
      }
    },
    watchCancelled: (compactRevision) => printField(output, 'CompactRevision', compactRevision),
    observed: (pair) => {
      printField(output, 'Revision', pair.modRevision);
      printPairFields(output, '', pair);
    },
  };
}

function eventJson({ kind, kv, prevKv }: WatchEvent): Json {
  return {
    type: omitEmpty(kind),
    kv: pairJson(kv),
    prev_kv: prevKv === undefined ? undefined : pairJson(prevKv),
  };
}
