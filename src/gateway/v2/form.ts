/**
 * Parses request parameters from the query string and a form body as Go does, with Go's error
 * messages, which etcd passes on.
 *
 * All text is Latin-1 (one character per byte), because values need not be UTF-8. If a name is
 * repeated, the first value wins, and the body takes precedence over the query.
 */

import { unescapeBytes } from '../http/paths.ts';

/** Request parameters by name. */
export type Form = ReadonlyMap<string, string>;

/** A malformed form. The message matches Go's. */
export class FormError extends Error {}

/** Maximum size of a form: Go's limit, and therefore etcd's. */
export const FORM_BYTES_MAX = 10 * 1024 * 1024;

/** Maximum parameters in a form or a query. The v2 API knows about twenty. More are rejected. */
export const FORM_PAIRS_MAX = 10_000;

/** Go's error message for a form that exceeds FORM_BYTES_MAX. */
export const FORM_TOO_LARGE = 'http: POST too large';

const FORM_TYPE = 'application/x-www-form-urlencoded';

/** Matches a header token as defined in RFC 2045. */
const TOKEN = /^[!#$%&'*+.^_`{|}~0-9A-Za-z-]*/;

const BAD_ESCAPE = /%(?![0-9a-fA-F]{2})/;

const SPACE = 0x20;

const NOTHING: Form = new Map();

/**
 * Parses the parameters of a request.
 *
 * @param query the query string, without the question mark
 * @param body the form body, or an empty string if there is none
 * @throws FormError
 */
export function readForm(query: string, body: string): Form {
  if (query === '' && body === '') return NOTHING;
  const form = new Map<string, string>();
  // An error in the body takes precedence over one in the query.
  const error = addPairs(form, body) ?? addPairs(form, query);
  if (error !== undefined) throw new FormError(error);
  return form;
}

/**
 * Returns true if the content type is that of a URL-encoded form.
 *
 * @throws FormError if the content type is malformed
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

/** Adds the name-value pairs in `text` to a form. Returns an error message if any is invalid. */
function addPairs(form: Map<string, string>, text: string): string | undefined {
  let wrong: string | undefined;
  for (let start = 0, count = 1; start < text.length; count += 1) {
    if (count > FORM_PAIRS_MAX) return `the form has more than ${FORM_PAIRS_MAX} parameters`;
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
  return unescapeBytes(text, SPACE).toString('latin1');
}
