/** `kvorum serve --config`: the YAML file, its precedence, and unknown variables. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import t from 'tap';
import { readConfigFile } from '../../../../src/commands/server/config-file.ts';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { readServeConfig } from '../../../../src/commands/server/serve-config.ts';
import { createTerminal } from '../../../../src/commands/terminal/terminal.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';

type Given = Readonly<Record<string, string>>;

const path = join(t.testdir(), 'kvorum.yaml');

/** Returns the configuration of a joining server, which reads no nodes.conf. */
function configOf(content: string | Buffer, flags: Given = {}, environment: Given = {}) {
  writeFileSync(path, content);
  const argv = { join: '127.0.0.1:1', listen: '127.0.0.1:2', ...flags };
  const streams = { input: undefined, output: new PassThrough(), errorOutput: new PassThrough() };
  const settings = readServerSettings(argv, environment, readConfigFile(path));
  return readServeConfig(settings, createTerminal(streams, environment));
}

const SAMPLE = `# A member
name: 007
data-dir: "/var/lib/kvørum"
client-port: 2379
quota-bytes: 8GiB   # half of the disk
no-ui: yes
scrub-time: 0
log-file:
cors:
  - https://a.example
  - https://b.example
`;

t.test('the file gives settings of every type, and the result can go to a worker', async (t) => {
  const config = configOf(SAMPLE);
  t.hasStrict(config, {
    name: '007',
    dataDir: '/var/lib/kvørum',
    listenClientUrls: [{ host: '127.0.0.1', port: 2379 }],
    maintenance: { quotaBytes: 8 * 2 ** 30, scrubMs: 0 },
    gateway: { hasUi: false, access: { origins: ['https://a.example', 'https://b.example'] } },
    log: { output: 'stdout' },
  });
  t.strictSame(structuredClone(config), config);
});

t.test('byte order marks, line endings and document markers change nothing', async (t) => {
  const utf16 = Buffer.from(`\ufeff${SAMPLE}`, 'utf16le');
  const expected = configOf(SAMPLE);
  for (const content of [
    `\ufeff${SAMPLE}`,
    SAMPLE.replaceAll('\n', '\r\n'),
    SAMPLE.replaceAll('\n', '\r'),
    SAMPLE.trimEnd(),
    `---\n${SAMPLE}...\n`,
    Buffer.concat([
      Buffer.from('# \ufffd\n'),
      Buffer.from('# für\n', 'latin1'),
      Buffer.from(SAMPLE),
    ]),
    utf16,
    Buffer.from(utf16).swap16(),
  ]) {
    t.strictSame(configOf(content), expected);
  }
});

t.test('a file without settings leaves the defaults', async (t) => {
  for (const content of ['', '\ufeff', '# nothing\r\n', '---\n', '{}']) {
    t.equal(configOf(content).dataDir, 'data');
  }
});

t.test('a flag overrides a variable, which overrides the file', async (t) => {
  const file = 'data-dir: file\nno-v2: true';
  const environment = { KVORUM_DATA_DIR: 'variable', KVORUM_NO_V2: 'false' };
  t.equal(configOf(file, { 'data-dir': 'flag' }, environment).dataDir, 'flag');
  t.hasStrict(configOf(file, {}, environment), { dataDir: 'variable', gateway: { hasV2: true } });
  t.equal(configOf(file, {}, { KVORUM_DATA_DIR: '' }).dataDir, 'file');
});

for (const [content, message] of [
  ['name: a\r\ndata-dri: x', ':2: unknown setting "data-dri"; did you mean data-dir?'],
  ['\ufeffdataDir: x', ':1: unknown setting "dataDir"; did you mean data-dir?'],
  ['KVORUM_DATA_DIR: x', ':1: unknown setting "KVORUM_DATA_DIR"; did you mean data-dir?'],
  ['quota: 1', ':1: unknown setting "quota"; did you mean quota-bytes?'],
  ['toString: 1', `:1: unknown setting "toString"; see 'kvorum serve --help'`],
  ['id: 1\n\nid: 2', `:3: id is already set at ${path}:1; keep one`],
  ['\nheartbeat-interval: fast', ':2: heartbeat-interval "fast": expected milliseconds'],
  ['client-cert-auth: maybe', ':1: client-cert-auth "maybe": expected true or false'],
  ['audit-log: true', ':1: audit-log is a boolean: expected a file path'],
  ['data-dir: [a, b]', ':1: data-dir is a list: expected a directory path'],
  ['cert-file:\n  path: a', ':1: cert-file is a map: expected a file path'],
  ['id: 1\nname:\u00a0a', ':2: a no-break space follows the colon'],
  ['protected-prefixes: []', ':1: protected-prefixes is an empty list: expected '],
  [
    'protected-prefixes: [/a/*]',
    ':1: protected-prefixes "/a/*": expected a list of key prefixes, in',
  ],
  ['cors: *', ':1: invalid YAML: '],
  ['cors: *.example', ':1: cors is an alias without an anchor'],
  ['listen: nowhere', ':1: listen: bad endpoint "nowhere"'],
  ['election-timeout: 100', ':1: election-timeout 100 is below 5 heartbeats'],
  ['id: 1\n---\nid: 2', ':2: invalid YAML: a second document starts here'],
  ['0 127.0.0.1 7001', ':1: expected lines such as "data-dir: /var/lib/kvorum"; a nodes.conf'],
  [Buffer.from('data-dir: kvørum', 'latin1'), ':1: the text is not valid UTF-8'],
  [Buffer.from('id: 1\nname: "x # ü"', 'latin1'), ':2: the text is not valid UTF-8'],
  [Buffer.from('name: x#ü', 'latin1'), ':1: the text is not valid UTF-8'],
  ['name: \ufffd', ':1: the text is not valid UTF-8'],
  [Buffer.from('name: a', 'utf16le'), ':1: the text contains a NUL byte; save the file as UTF-8'],
] as const) {
  t.test(`a bad file is rejected with its line: ${JSON.stringify(String(content))}`, async (t) => {
    t.throws(() => configOf(content), { message: `${path}${message}` });
  });
}

t.test('serve reads the file that --config or KVORUM_CONFIG names', async (t) => {
  writeFileSync(path, 'reads: fast\n');
  const flags = ['serve', '--id=0', '--conf=missing.conf'];
  const failure = {
    exitCode: 1,
    err: `Error: ${path}:1: reads "fast": expected quorum or lease\n`,
  };
  t.hasStrict(await runCommand([...flags, '--config', path, '--reads=lease']), failure);
  t.hasStrict(await runCommand(flags, { environment: { KVORUM_CONFIG: path } }), failure);
  const missing = await runCommand([...flags, '--config', `${path}.none`]);
  t.match(missing, { exitCode: 1, err: /cannot read the config file .*none \(ENOENT\)/ });
});

t.test("a Service's variable is not a client port", async (t) => {
  const config = configOf('', {}, { KVORUM_CLIENT_PORT: 'tcp://192.0.2.2:2379' });
  t.strictSame([config.warnings, config.listenClientUrls], [[], []]);
});

t.test('a setting that the way of finding the cluster does not use is reported', async (t) => {
  const conf = `${path}.conf`;
  writeFileSync(conf, '0 127.0.0.1 7001');
  const streams = { input: undefined, output: new PassThrough(), errorOutput: new PassThrough() };
  const settings = readServerSettings({ id: '0', conf, listen: 'h:1' }, { KVORUM_NAME: 'n' });
  t.match(readServeConfig(settings, createTerminal(streams, {})).warnings, [
    /^--listen is ignored: nodes.conf describes this node/,
    /^KVORUM_NAME is ignored/,
  ]);
  t.match(configOf('', { id: '1' }).warnings, [/^--id is ignored: --join finds the cluster/]);
});
