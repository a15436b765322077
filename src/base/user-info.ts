/** Keeps the credentials in a URL out of messages. */

/** Returns a text with `***` in place of the `USER:PASSWORD` of each URL or address in it. */
export function hideUserInfo(text: string): string {
  return text.replace(/(^|\/\/)[^/\s:]*:[^/\s]*@/g, '$1***@');
}
