/** Keeps the passwords in URLs, such as a proxy's, out of logs and reports. */

/** At the start of a text, as in a flag's value: the scheme and the escaping may be missing. */
const LEADING = /(?<=^|^[\w+.:-]*\/\/)(?:[^\s/":]*:[^\s/][^/]*|[^\s/"]*)@/;

const EMBEDDED = /(?<=:\/\/)[^\s/"]*@/g;

/** Returns a text without the user and the password of any URL in it, or of a leading address. */
export function withoutUrlCredentials(text: string): string {
  return text.replace(LEADING, '').replaceAll(EMBEDDED, '');
}
