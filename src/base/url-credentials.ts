/** Keeps the passwords in URLs, such as a proxy's, out of messages, logs and reports. */

/**
 * Returns a URL or an address with `***` in place of everything between its scheme, if any, and its
 * last `@`. A user may have typed it without escaping, so no character ends the password earlier.
 */
export function hideUserInfo(value: string): string {
  return value.replace(/^((?:[a-z][a-z\d+.-]*:)?\/\/)?.*@/is, '$1***@');
}

/** Returns free text without the user and the password of any well-formed URL in it. */
export function withoutUrlCredentials(text: string): string {
  return text.replaceAll(/(?<=:\/\/)[^\s/"]*@/g, '');
}
