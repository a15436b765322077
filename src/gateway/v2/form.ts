/**
 * The parameters of a request, of its query and of a body that is a form: read as Go reads them,
 * whose words about what is wrong etcd passes on.
 *
 * All text is bytes, one character each (latin1): values need not be UTF-8. Where a name comes
 * twice, the first counts, and what a body says before what a query says.
 */

import { unescapeBytes } from '../http/paths.ts';

/** Parameters by their name. */
export type Form = ReadonlyMap<string, string>;

/** A form that cannot be read, in Go's words. */
export class FormError extends Error {}

/** Most bytes of a form (Go's, so etcd's). */
export const FORM_BYTES_MAX = 10 * 1024 * 1024;

/** What Go says of a longer one. */
export const FORM_TOO_LARGE = 'http: POST too large';

const FORM_TYPE = 'application/x-www-form-urlencoded';

/** Characters of a token in a header, as of RFC 2045. */
const TOKEN = /^[!#$%&'*+.^_`{|}~0-9A-Za-z-]*/;

const BAD_ESCAPE = /%(?![0-9a-fA-F]{2})/;

const NOTHING: Form = new Map();

/**
 * Reads the parameters of a request.
 *
 * @param query without its question mark
 * @param body of a form; empty where there is none
 * @throws FormError
 */
export function readForm(query: string, body: string): Form {
  if (query === '' && body === '') return NOTHING;
  const form = new Map<string, string>();
  // Both are read whatever is wrong; the body's mistake is told first.
  const error = addPairs(form, body) ?? addPairs(form, query);
  if (error !== undefined) throw new FormError(error);
  return form;
}

/**
 * Whether the body of a request is a form, by its content type.
 *
 * @throws FormError when that is no type at all
 */
export function isForm(contentType: string | undefined): boolean {
  if (contentType === undefined || contentType === '') return false;
  if (contentType === FORM_TYPE) return true;
  const text = contentType.split(';', 1)[0]!.trim().toLowerCase();
  const type = TOKEN.exec(text)![0];
  if (type === '') throw new FormError('mime: no media type');
  const rest = text.slice(type.length);
  if (rest === '') return false;
  if (!rest.startsWith('/')) throw new FormError('mime: expected slash after first token');
  const subtype = TOKEN.exec(rest.slice(1))![0];
  if (subtype === '') throw new FormError('mime: expected token after slash');
  if (subtype.length + 1 < rest.length) {
    throw new FormError('mime: unexpected content after media subtype');
  }
  return text === FORM_TYPE;
}

/** Adds the pairs of a text to a form; returns what is wrong with it. */
function addPairs(form: Map<string, string>, text: string): string | undefined {
  let wrong: string | undefined;
  for (let start = 0; start < text.length; ) {
    const ampersand = text.indexOf('&', start);
    const end = ampersand < 0 ? text.length : ampersand;
    const pair = text.slice(start, end);
    start = end + 1;
    if (pair === '') continue;
    if (pair.includes(';')) {
      wrong = 'invalid semicolon separator in query';
      continue;
    }
    const equals = pair.indexOf('=');
    const name = equals < 0 ? pair : pair.slice(0, equals);
    const value = equals < 0 ? '' : pair.slice(equals + 1);
    const bad = badEscape(name) ?? badEscape(value);
    if (bad !== undefined) {
      wrong ??= bad;
      continue;
    }
    const decoded = decode(name);
    if (!form.has(decoded)) form.set(decoded, decode(value));
  }
  return wrong;
}

function badEscape(text: string): string | undefined {
  if (!text.includes('%')) return undefined;
  const at = text.search(BAD_ESCAPE);
  return at < 0 ? undefined : `invalid URL escape ${JSON.stringify(text.slice(at, at + 3))}`;
}

function decode(text: string): string {
  if (!text.includes('%') && !text.includes('+')) return text;
  return unescapeBytes(text.replaceAll('+', ' ')).toString('latin1');
}
