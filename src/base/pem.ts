/**
 * Normalizes PEM (RFC 7468) to the strict form that OpenSSL reads. Users' files may have a BOM, be
 * UTF-16, be indented after a copy from YAML, or have lost their line breaks in a variable.
 */

/** A block without headers. Its line breaks may have become spaces or a literal `\n`. */
const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([\w\s+/=\\]*)-----END \1-----/g;

/** Returns the file with each block on lines of its own. Other content, such as DER, is kept. */
export function normalizePem(bytes: Buffer): Buffer {
  const text = asciiOf(bytes);
  if (!text.includes('-----BEGIN ')) return bytes;
  const normalized = text.replaceAll(BLOCK, (_block, label: string, body: string) => {
    const lines = body.replaceAll(/\s+|\\[rn]/g, '').match(/.{1,64}/g) ?? [];
    return ['', `-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
  });
  return Buffer.from(`${normalized.trim()}\n`);
}

/** PEM is ASCII, so a BOM, the NUL bytes of UTF-16 and any other character can be dropped. */
function asciiOf(bytes: Buffer): string {
  const ascii = Buffer.allocUnsafe(bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length; at += 1) {
    if (bytes[at]! > 0 && bytes[at]! < 0x80) ascii[length++] = bytes[at]!;
  }
  return ascii.toString('latin1', 0, length);
}
