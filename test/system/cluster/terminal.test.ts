/** Output on an 80-column terminal: `make run`, servers, `status` and `top`. */

import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { get } from 'node:https';
import { join, resolve } from 'node:path';
import t, { type Test } from 'tap';
import { runCommand } from '../../support/cluster/processes.ts';
import { kvorum, PseudoTerminal, plainLines } from '../../support/cluster/pseudo-terminal.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { nextPoll, until } from '../../support/wait.ts';

const COLUMNS = 80;
const ROOT = resolve(import.meta.dirname, '../../..');
/** `-o` skips the install and build steps, because a test must not install anything. */
const MAKE = `make -s -C '${ROOT}' -o node_modules/.kvorum-installed -o target/kvorum`;

/** A directory with a nodes.conf. */
async function prepare(t: Test, count: number): Promise<{ directory: string; ports: number[] }> {
  const directory = temporaryDirectory(t);
  const ports = await freePorts(count + 1);
  const lines = ports.slice(0, count).map((port, id) => `${id} 127.0.0.1 ${port}`);
  lines[0] += ` client=${ports[count]}`;
  await writeFile(join(directory, 'nodes.conf'), `${lines.join('\n')}\n`);
  return { directory, ports };
}

/** Returns the colours that each node's log lines begin with. */
function coloursByNode(output: string): Map<string, Set<string>> {
  const colours = new Map<string, Set<string>>();
  for (const [, colour = '', node = ''] of output
    .replaceAll('\x1b', '')
    .matchAll(/\[(\d+)m(node \d+)\[/g)) {
    colours.set(node, (colours.get(node) ?? new Set()).add(colour));
  }
  return colours;
}

t.test('make run logs an election in short lines, with a colour per node', async (t) => {
  const { directory, ports } = await prepare(t, 3);
  const run = `${MAKE} run CONF='${directory}/nodes.conf' DATA='${directory}/data'`;
  // Avoid unrelated warnings about a slow machine or a default DNS port that is in use.
  const environment = {
    KVORUM_WARNING_UNARY_REQUEST_DURATION: '1h',
    KVORUM_LISTEN_DNS: `127.0.0.1:${(await freePorts(1))[0]}`,
  };
  const terminal = new PseudoTerminal(t, run, { cwd: directory, environment });
  await terminal.shown('Ready. ');
  await terminal.shown('\n');
  const { output } = terminal;
  const lines = plainLines(output);
  const wide = lines.filter((line) => line.length > COLUMNS);
  t.strictSame(wide, [], 'no line is too wide');
  t.notMatch(output, '{', 'no JSON');
  t.notMatch(output, 'WARN', 'no warning about the node that starts last');
  const colours = [...coloursByNode(output)].map(([, own]) => [...own]);
  t.equal(colours.length, 3);
  t.strictSame(
    colours.map((own) => own.length),
    [1, 1, 1],
    'a node keeps its colour',
  );
  t.equal(new Set(colours.flat()).size, 3, 'no two nodes share one');
  for (const port of ports.slice(0, 3)) t.match(output, `node started at 127.0.0.1:${port}`);
  t.match(output, `gateway started at 127.0.0.1:${ports[3]}`);
  const events = lines.map((line) => line.replace(/^\S+ node \d+ +/, ''));
  const story = [
    /^pre-vote started: the election timeout elapsed$/,
    /^pre-vote for node \d in term \d+$/,
    /^election started in term \d+, it votes for itself$/,
    /^vote for node \d in term \d+$/,
    /^leader elected: node \d in term \d+$/,
  ];
  const places = story.map((words) => events.findIndex((event) => words.test(event)));
  t.notOk(places.includes(-1), 'every step is logged');
  t.strictSame(
    places,
    places.toSorted((one, other) => one - other),
    'the steps are logged in order',
  );
  // A node that starts long before the others requests pre-votes before any peer is online.
  const online = events.findIndex((event) =>
    /^peer online: node \d at 127\.0\.0\.1:\d+$/.test(event),
  );
  t.ok(online >= 0 && online < places[1]!, 'a peer is online before a pre-vote is given');
  t.equal(lines.at(-2), `Live Raft view: http://127.0.0.1:${ports[3]}/ui/raft`);
  const next = `target/kvorum --endpoints 127.0.0.1:${ports[0]} put a 10`;
  t.match(lines.at(-1), next, 'the last line suggests a command to try');
  terminal.type('\x03');
  await terminal.shown('node stopped');
  t.notMatch(terminal.output, '{');
});

t.test('make run TLS=1 creates certificates and prints working client flags', async (t) => {
  const { directory, ports } = await prepare(t, 2);
  const run = `${MAKE} run TLS=1 CONF='${directory}/nodes.conf' DATA='${directory}/data'`;
  const environment = { KVORUM_CLIENT_CERT_AUTH: 'true' };
  const terminal = new PseudoTerminal(t, run, { cwd: directory, environment });
  await terminal.shown('Ready. ');
  await terminal.shown('\n');
  const [, flags = ''] = /target\/kvorum (.+) put a 10/.exec(terminal.output) ?? [];
  const put = await runCommand([...flags.split(' '), 'put', 'a', '10']);
  t.match(put, { code: 0, output: 'OK\n' });
  const read = (file: string): Promise<Buffer> => readFile(join(directory, 'data/certs', file));
  const [ca, cert, key] = await Promise.all(['ca.crt', 'client.crt', 'client.key'].map(read));
  const health = `https://127.0.0.1:${ports[2]}/health`;
  const [answer] = await once(get(health, { ca, cert, key, agent: false }), 'response');
  t.equal(answer.resume().statusCode, 200, 'the etcd client port uses the certificates too');
  terminal.type('\x03');
  await terminal.shown('node stopped');
});

t.test('NO_COLOR disables colours in the log', async (t) => {
  const { directory } = await prepare(t, 1);
  const dev = new PseudoTerminal(t, kvorum('dev'), {
    cwd: directory,
    environment: { NO_COLOR: '1' },
  });
  await dev.shown('Ready. ');
  t.notMatch(dev.output, '\x1b');
  t.match(dev.output, /\d\d:\d\d:\d\d\.\d{3} node 0 {2}leader elected: node 0 in term 1\r\n/);
  dev.type('\x03');
  t.equal(await dev.ended(), 0);
});

// As in etcd, text on a terminal needs a flag under `kvorum etcd`.
for (const [command, textFlag, redirection] of [
  ['serve --id 0', '', ''],
  ['etcd', '--log-format console', '2>&1 >/dev/null'],
] as const) {
  const name = command.split(' ')[0];
  t.test(`${name} logs text to a terminal and JSON to a pipe`, async (t) => {
    const { directory, ports } = await prepare(t, 1);
    const [peer, client] = ports;
    const urls = `--listen-peer-urls http://127.0.0.1:${peer}`;
    const clients = `--listen-client-urls http://127.0.0.1:${client}`;
    const rest =
      name === 'etcd'
        ? `${urls} ${clients} --advertise-client-urls http://127.0.0.1:${client}`
        : '--data-dir data';
    const asText = kvorum(`${command} ${rest} ${textFlag}`);
    const seen = new PseudoTerminal(t, asText, { cwd: directory });
    await seen.shown('gateway started at 127.0.0.1');
    t.match(seen.output, '\x1b[');
    t.notMatch(seen.output, '{');
    seen.type('\x03');
    t.equal(await seen.ended(), 0);

    const piped = new PseudoTerminal(t, `${kvorum(`${command} ${rest}`)} ${redirection} | cat`, {
      cwd: directory,
    });
    await piped.shown('"event":"gateway started"');
    t.notMatch(piped.output, '\x1b[');
    piped.type('\x03');
    await piped.ended();
  });
}

t.test('client commands work on a terminal against a single node', async (t) => {
  const { directory, ports } = await prepare(t, 1);
  const [port, clientPort] = ports;
  const node = new PseudoTerminal(t, kvorum('serve --id 0'), { cwd: directory });
  await node.shown('gateway started');
  const environment = {
    KVORUM_ENDPOINTS: `127.0.0.1:${port}`,
    KVORUM_HISTORY: join(directory, 'history'),
  };
  const options = { cwd: directory, environment };

  await t.test('status and top fit in 80 columns', async (t) => {
    const status = new PseudoTerminal(t, kvorum('status'), options);
    t.equal(await status.ended(), 0);
    const top = new PseudoTerminal(t, kvorum('top'), options);
    await top.shown('Press Ctrl-C to quit');
    top.type('\x03');
    t.equal(await top.ended(), 0);
    for (const { output } of [status, top]) {
      const lines = plainLines(output);
      t.ok(lines.length >= 5);
      t.strictSame(
        lines.filter((line) => line.length > COLUMNS),
        [],
      );
    }
    t.match(top.output, /\| KEYS \|/, 'the last column is there');
  });

  await t.test('a progress bar appears only if stderr is a terminal', async (t) => {
    const saved = new PseudoTerminal(t, kvorum('snapshot save a.snapshot > log'), options);
    t.equal(await saved.ended(), 0);
    t.match(saved.output, /\[#+ *\] \d+ %/);
    const hidden = new PseudoTerminal(t, kvorum('snapshot save b.snapshot 2> log'), options);
    t.equal(await hidden.ended(), 0);
    t.notMatch(hidden.output, '%');
  });

  await t.test('export and import show rate and time left on a terminal', async (t) => {
    const look = async (command: string): Promise<string> => {
      const terminal = new PseudoTerminal(t, command, options);
      t.equal(await terminal.ended(), 0);
      const wide = terminal.output.split(/[\r\n]+/).filter((line) => line.length > COLUMNS);
      t.strictSame(wide, []);
      return terminal.output;
    };
    const pairs = Array.from({ length: 300 }, (_, at) => `{"key":"bar/${at}","value":"${at}"}\n`);
    await writeFile(join(directory, 'pairs'), pairs.join(''));
    const bytes = /\[#{20}\] 100 % of \S+ kB, \S+ \wB\/s, 0 s left/;
    t.match(await look(kvorum('import pairs > log')), bytes);
    t.match(await look(kvorum('import < pairs')), bytes, 'the input is a file');
    t.match(await look(`cat pairs | ${kvorum('import')}`), /\d+ keys, \d+ keys\/s/, 'or a pipe');
    t.notMatch(await look(kvorum('import pairs 2> log')), '%');
    const keys = /\[#{20}\] 100 % of 300 keys, \d+ keys\/s, 0 s left/;
    t.match(await look(kvorum('export --prefix bar/ > exported')), keys);
    t.match(await look(kvorum('export --prefix bar/')), keys, 'also when stdout is the terminal');
    t.notMatch(await look(kvorum('export --prefix bar/ 2> log')), '%');
    t.equal((await readFile(join(directory, 'exported'), 'utf8')).split('\n').length, 301);
  });

  await t.test('in a pipe that a job has shared, the prompt follows the output', async (t) => {
    const shell = new PseudoTerminal(t, `${kvorum('shell')} 2>&1 | cat`, options);
    await shell.shown('kvorum> ');
    shell.type('lock shared true\retcd\retcd\retcd\rexit\r');
    await shell.ended();
    t.equal(
      shell.output
        .match(/kvorum> |Error/g)
        ?.slice(-7)
        .join(''),
      `${'kvorum> Error'.repeat(3)}kvorum> `,
    );
  });

  await t.test('the shell rejects server commands and saves history when closed', async (t) => {
    const shell = new PseudoTerminal(t, kvorum('shell'), options);
    await shell.shown('kvorum> ');
    shell.type('etcd\r');
    await shell.shown('Error: etcd cannot run inside kvorum shell');
    shell.type('put kept 1\r');
    await shell.shown('OK');
    shell.type('get ke\t');
    await shell.shown('get kept ');
    shell.type('\x15');
    shell.close();
    await shell.ended();
    t.match(await readFile(join(directory, 'history'), 'utf8'), 'put kept 1\n');
  });

  await t.test('the CLI finds the native port from the etcd client port', async (t) => {
    const put = new PseudoTerminal(
      t,
      kvorum(`--endpoints 127.0.0.1:${clientPort} put a 1`),
      options,
    );
    t.equal(await put.ended(), 0);
    t.equal(put.output, 'OK\r\n');
  });
  node.type('\x03');
  t.equal(await node.ended(), 0);
});

t.test('a job can use the terminal, and ends when the terminal is closed', async (t) => {
  const { client, environment } = await startOneNode(t);
  const options = { cwd: temporaryDirectory(t), environment: { ...environment, HOME: '/none' } };
  const asking = 'echo asking; read a; read a </dev/tty; echo "got $a"';
  const interactive = new PseudoTerminal(t, kvorum(`lock a -- sh -c '${asking}'`), options);
  await interactive.shown('asking');
  interactive.type('first\nsecond\n');
  await interactive.shown('got second');
  t.equal(await interactive.ended(), 0);

  const shell = new PseudoTerminal(t, kvorum('shell'), options);
  await shell.shown('kvorum>');
  shell.type(`lock b --ttl=600 -- sh -c 'trap "" HUP; echo "pid" $$; sleep 600'\n`);
  await shell.shown('\npid ');
  await shell.shown('\n');
  const pid = Number(/\npid (\d+)/.exec(shell.output)![1]);
  shell.close();
  await until(async () => (await client.leases()).ids.length === 0, { pause: nextPoll });
  t.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
});
