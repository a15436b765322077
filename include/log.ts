/** The injected logging interface. Modules report events; src/commands decides where they go. */

/** Log levels by increasing severity. A level's array index is its value on the wire. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;
/** One of LOG_LEVELS. */
export type LogLevel = (typeof LOG_LEVELS)[number];

/** The structured fields of a log event. Field names include their units. */
export type LogFields = Readonly<Record<string, unknown>>;

/**
 * Logs one event as a constant, searchable message plus variable fields. Use info for state
 * transitions and warn for anything that needs an operator's attention. Do not log per request.
 */
export type LogEvent = (event: string, fields?: LogFields) => void;

/** A log event that a node retains in memory. */
export type LoggedEvent = {
  /** Milliseconds since the Unix epoch, on the node's clock. */
  readonly atMs: number;
  readonly level: LogLevel;
  readonly event: string;
  /** The event's fields, as a JSON object. */
  readonly fields: string;
};

/** A node's recent log events and its current log level. */
export type LogTailReport = {
  /** The node's current time, on the same clock as `atMs`. */
  readonly nowMs: number;
  readonly level: LogLevel;
  /** Events at info level and above, whatever the log level, oldest first. */
  readonly events: readonly LoggedEvent[];
};

/**
 * Log events retained per kind. The limit is per kind so that frequent events do not evict rare
 * ones.
 */
export const LOG_TAIL_EACH_MAX = 32;

/** Maximum kinds of log events retained. This exceeds the number of kinds that exist. */
export const LOG_TAIL_KINDS_MAX = 256;

/** A logger with one function per level. */
export type Log = {
  readonly debug: LogEvent;
  readonly info: LogEvent;
  readonly warn: LogEvent;
  readonly error: LogEvent;
};

const drop = (): void => {};

/** A logger that discards all events. */
export const NO_LOG: Log = Object.freeze({ debug: drop, info: drop, warn: drop, error: drop });
