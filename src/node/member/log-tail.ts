/**
 * Keeps a node's recent log events for remote inspection: elections, alarms, slow requests. Each
 * kind of event has its own buffer, so a flood of one kind does not evict the others.
 *
 * Limits: LOG_TAIL_EACH_MAX and LOG_TAIL_KINDS_MAX, which typically come to about 50 kB.
 */

import {
  LOG_TAIL_EACH_MAX,
  LOG_TAIL_KINDS_MAX,
  type LogFields,
  type LoggedEvent,
  type LogLevel,
} from '../../../include/log.ts';

/** Maximum characters of an event's fields as JSON. Longer fields are omitted. */
const FIELDS_CHARACTERS_MAX = 4_096;

/** A buffered event. Its fields become JSON on request; those of a restored event already are. */
type BufferedEvent = Omit<LoggedEvent, 'fields'> & { readonly fields: LogFields | string };

/** A buffer of recent log events. */
export class LogTail {
  readonly #kinds: Map<string, BufferedEvent[]> = new Map();
  readonly #wallMs: () => number;
  /** Called for each recorded event. */
  onRecorded: ((level: LogLevel) => void) | undefined;

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  record(level: LogLevel, event: string, fields: LogFields = {}): void {
    this.#add({ atMs: Math.floor(this.#wallMs()), level, event, fields });
    this.onRecorded?.(level);
  }

  /** Inserts events saved by an earlier run before the current ones. @param events oldest first */
  restore(events: readonly LoggedEvent[]): void {
    const since = [...this.#kinds.values()].flat();
    this.#kinds.clear();
    for (const each of [...events, ...since]) this.#add(each);
  }

  #add(buffered: BufferedEvent): void {
    const { event } = buffered;
    let kind = this.#kinds.get(event);
    if (kind === undefined) {
      if (this.#kinds.size >= LOG_TAIL_KINDS_MAX) return;
      kind = [];
      this.#kinds.set(event, kind);
    }
    if (kind.length >= LOG_TAIL_EACH_MAX) kind.shift();
    kind.push(buffered);
  }

  /** Returns the buffered events, oldest first. */
  events(): readonly LoggedEvent[] {
    return [...this.#kinds.values()]
      .flat()
      .sort((a, b) => a.atMs - b.atMs)
      .map((logged) => ({ ...logged, fields: fieldsText(logged.fields) }));
  }
}

function fieldsText(fields: LogFields | string): string {
  if (typeof fields === 'string') return fields;
  const text = JSON.stringify(fields, (_, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  );
  return text.length > FIELDS_CHARACTERS_MAX ? '{}' : text;
}
