/**
 * Normalizes PEM (RFC 7468) to the strict form that OpenSSL reads. Users' files may have a BOM, be
 * UTF-16, be indented after a copy from YAML, or have lost their line breaks in a variable.
 */

/** A block without headers. Its line breaks may have become spaces or a literal `\n`. */
const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([\w\s+/=\\]*)-----END \1-----/g;

/** Returns the file with each block on lines of its own. Other content, such as DER, is kept. */
export function normalizePem(bytes: Buffer): Buffer {
  // PEM is printable ASCII, so no other byte matters, whatever the encoding.
  const text = bytes
    .toString('latin1')
    .replaceAll(/[^\n\r -~]+/g, '')
    .replaceAll(/\r\n?/g, '\n');
  if (!text.includes('-----BEGIN ')) return bytes;
  const normalized = text.replaceAll(BLOCK, (_block, label: string, body: string) => {
    const lines = body.replaceAll(/\s|\\[rn]/g, '').match(/.{1,64}/g) ?? [];
    return ['', `-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
  });
  return Buffer.from(`${normalized.trim()}\n`);
}
