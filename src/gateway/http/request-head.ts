/**
 * The head of a request over HTTP/1.1, if it is a plain one: read in a fraction of the time that a
 * whole parser takes. What is said otherwise than nearly all clients say it, is undefined here: a
 * whole parser knows what it means, or why it is wrong.
 */

/** A head. */
export type RequestHead = {
  readonly method: string;
  readonly target: string;
  /** Names, in lower case, and values by turns. */
  readonly headers: readonly string[];
  /** Bytes of the body. */
  readonly bodyBytes: number;
};

/** Most bytes of a head (Node.js has the same). */
export const HEAD_BYTES_MAX = 16_384;

const LINE = /^(GET|HEAD|PUT|POST|DELETE) (\/[!-~\x80-\xff]*) HTTP\/1\.1\r\n/;
const HEADER = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+):[ \t]*([\t -~\x80-\xff]*)$/;

/** Headers that change how a request goes on, or where it ends. */
const UNUSUAL: ReadonlySet<string> = new Set([
  ...['transfer-encoding', 'expect', 'upgrade', 'connection', 'trailer', 'te', 'keep-alive'],
]);

/** What the lines behind the first say. */
type Fields = Pick<RequestHead, 'headers' | 'bodyBytes'>;

/** Those that were read last: whatever clients ask for, they mostly say the same there. */
let last: { readonly text: string; readonly fields: Fields | undefined } | undefined;

/** @param text without the empty line at its end, one character a byte */
export function readHead(text: string): RequestHead | undefined {
  const line = LINE.exec(text);
  if (line === null) return undefined;
  const rest = text.slice(line[0].length);
  if (last?.text !== rest) last = { text: rest, fields: readFields(rest.split('\r\n')) };
  if (last.fields === undefined) return undefined;
  const { headers, bodyBytes } = last.fields;
  return { method: line[1]!, target: line[2]!, headers, bodyBytes };
}

function readFields(lines: readonly string[]): Fields | undefined {
  const headers: string[] = [];
  let bodyBytes: number | undefined;
  let hasHost = false;
  for (const line of lines) {
    const header = HEADER.exec(line);
    if (header === null) return undefined;
    const name = header[1]!.toLowerCase();
    const value = withoutPadding(header[2]!);
    if (name === 'content-length') {
      if (bodyBytes !== undefined || !/^\d{1,15}$/.test(value)) return undefined;
      bodyBytes = Number(value);
    } else if (name === 'host') {
      if (hasHost) return undefined;
      hasHost = true;
    } else if (UNUSUAL.has(name) && !isKeptAlive(name, value)) return undefined;
    headers.push(name, value);
  }
  return hasHost ? { headers, bodyBytes: bodyBytes ?? 0 } : undefined;
}

/** Spaces and tabs alone (RFC 9110 5.5): `trimEnd` takes the byte 0xa0 for one too. */
function withoutPadding(value: string): string {
  let end = value.length;
  while (end > 0 && (value[end - 1] === ' ' || value[end - 1] === '\t')) end -= 1;
  return value.slice(0, end);
}

/** That is what happens anyway. */
function isKeptAlive(name: string, value: string): boolean {
  return name === 'connection' && value.toLowerCase() === 'keep-alive';
}
