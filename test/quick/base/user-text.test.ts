/** The reader of users' files: encodings, line ends, limits and PEM. */

import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { normalizePem } from '../../../src/base/pem.ts';
import {
  encodingNamed,
  readConfigText,
  readUserFile,
  UserTextDecoder,
} from '../../../src/base/user-text.ts';
import { readPemFile } from '../../../src/tls/pem-files.ts';
import { savedForms } from '../../support/base/saved-forms.ts';

const TEXT = '\ncafé € \u{1f600} \ufffd\n\nlast';

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

t.test('every saved form decodes to the same text, wherever the chunks end', async (t) => {
  for (const [name, bytes] of savedForms(TEXT)) {
    const divisions = [...bytes.keys()].map((at) => [bytes.subarray(0, at), bytes.subarray(at)]);
    divisions.push([...bytes].map((byte) => Buffer.of(byte)));
    const texts = divisions.map((chunks) => {
      const decoder = new UserTextDecoder();
      return chunks.map((chunk) => decoder.write(chunk)).join('') + decoder.end();
    });
    t.strictSame([...new Set(texts)], [TEXT], name);
  }
});

t.test('a complete line is returned without waiting for more input', async (t) => {
  t.equal(new UserTextDecoder().write(Buffer.from('\n')), '\n');
  t.equal(new UserTextDecoder().write(Buffer.from('aé\r')), 'aé\n');
});

t.test('invalid data is rejected with its encoding and the remedy', async (t) => {
  const cases = [
    [Buffer.concat([Buffer.from('é\r\n'), latin1('caf\xe9')]), 'UTF-8'],
    [Buffer.from('ab\n€').subarray(0, -1), 'UTF-8'],
    [Buffer.from('\ufeffa\n\ud800b', 'utf16le'), 'UTF-16LE'],
    [Buffer.from('\ufeffab', 'utf16le').subarray(0, -1), 'UTF-16LE'],
  ] as const;
  for (const [bytes, encoding] of cases) {
    const message = `the text is not valid ${encoding}; save the file as UTF-8`;
    t.throws(() => new UserTextDecoder().end(bytes), { message });
  }
});

t.test('a config file is the same in every saved form, and may have invalid bytes', async (t) => {
  const forms = Object.fromEntries(savedForms(TEXT));
  const home = t.testdir({ ...forms, legacy: latin1('# f\xfcr\r\na') });
  for (const name of Object.keys(forms)) t.equal(readConfigText(join(home, name)), TEXT, name);
  t.equal(readConfigText(join(home, 'legacy')), '# f\ufffdr\na');
});

t.test('a named encoding is used unless the input has a BOM', async (t) => {
  const decode = (label: string, bytes: Buffer): string => {
    const decoder = new UserTextDecoder(encodingNamed(label));
    return decoder.write(bytes) + decoder.end();
  };
  t.equal(decode('CP1252', latin1('\xe9\x80')), 'é€');
  t.equal(decode('utf16le', Buffer.from('é', 'utf16le')), 'é');
  t.equal(decode('cp1252', Buffer.from('\ufeffé')), 'é');
  t.throws(() => decode('shift_jis', latin1('a\x82')), /not valid SHIFT_JIS/);
  t.equal(encodingNamed('klingon'), undefined);
});

t.test('an error about a file names the file, the cause and the remedy', async (t) => {
  const home = t.testdir({ word: latin1('a: x#\xfc\n') });
  const read = (name: string) => () => readUserFile(join(home, name));
  t.throws(read('word'), /word: the text is not valid UTF-8; save the file as UTF-8/);
  t.throws(read('none'), /cannot read .*none \(ENOENT\): check the path/);
  t.throws(read('.'), /EISDIR.*not a directory/);
  t.throws(() => readUserFile(join(home, 'word'), { bytesMax: 3 }), /limit of 3 bytes/);
});

t.test('a PEM file is read however it was saved or pasted', async (t) => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pem = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const forms = {
    ...Object.fromEntries(savedForms(pem)),
    indented: pem.replaceAll(/^/gm, '    '),
    'on one line': pem.replaceAll('\n', ' '),
    'from JSON': JSON.stringify(pem),
    'with blank lines': pem.replaceAll('\n', ' \n\n'),
    'after a description': latin1(`subject=M\xfcller\n${pem}`),
  };
  const home = t.testdir(forms);
  for (const name of Object.keys(forms)) {
    const content = readPemFile({ path: join(home, name), setting: '--key-file' });
    t.ok(createPrivateKey(content).equals(privateKey), name);
  }
  const der = privateKey.export({ type: 'pkcs8', format: 'der' });
  t.strictSame(normalizePem(der), der, 'DER is unchanged');
});

t.test("Windows' extensions of the Korean and Chinese encodings are decoded", async (t) => {
  t.equal(new UserTextDecoder('euc-kr').end(Buffer.of(0x81, 0x43)), '갅');
  t.equal(new UserTextDecoder('big5').end(Buffer.of(0x87, 0x40)), '䏰');
});
