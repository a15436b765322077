/** The forms in which editors and shells save the same text. */

/** Returns the text in each ordinary encoding, with each kind of line end, by name. */
export function savedForms(text: string): [name: string, bytes: Buffer][] {
  const lineEnds = { LF: '\n', CRLF: '\r\n', CR: '\r' };
  return Object.entries(lineEnds).flatMap(([name, lineEnd]): [string, Buffer][] => {
    const lines = text.replaceAll('\n', lineEnd);
    return [
      [`UTF-8, ${name}`, Buffer.from(lines)],
      [`UTF-8 with a BOM, ${name}`, Buffer.from(`\ufeff${lines}`)],
      [`UTF-16LE, ${name}`, Buffer.from(`\ufeff${lines}`, 'utf16le')],
      [`UTF-16BE, ${name}`, Buffer.from(`\ufeff${lines}`, 'utf16le').swap16()],
    ];
  });
}
