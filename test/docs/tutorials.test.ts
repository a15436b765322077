/**
 * Runs the commands from etcd courses and tutorials in order. Each must print the documented
 * output, except for IDs, indexes and addresses.
 */

import t, { type Test } from 'tap';
import { Child } from '../support/child.ts';
import { NodeProcess } from '../support/cluster/processes.ts';
import { PATIENT_V2 } from '../support/commands/etcdctl/real-etcdctl.ts';
import { startVoting } from '../support/examples/start-voting.ts';
import { freePorts } from '../support/free-ports.ts';
import { COMMAND } from '../support/program.ts';
import { needs } from '../support/requirements.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/wait.ts';

t.setTimeout(120_000);

/** The expansion of `kvorum` in a command line. */
const KVORUM = COMMAND.join(' ');

/** A command line and its expected output: exact text, a pattern, or part of its JSON. */
type Shown = readonly [line: string, printed: string | RegExp | object];

/** Runs lines of a shell. */
class Typist {
  readonly #t: Test;
  readonly #environment: Readonly<Record<string, string>>;

  constructor(t: Test, environment: Readonly<Record<string, string>>) {
    this.#t = t;
    this.#environment = environment;
  }

  /** Runs a command line, optionally with a concurrent one, and returns its output. */
  async type(line: string, meanwhile?: string): Promise<string> {
    const patience = this.#environment.ETCDCTL_API === '2' ? PATIENT_V2.join(' ') : '';
    const etcdctl = `etcdctl() { command etcdctl ${patience} "$@"; }`;
    const script = `${etcdctl}; kvorum() { ${KVORUM} "$@"; }; ${line}`;
    const shell = new Child(['bash', '-o', 'pipefail', '-c', script], {
      environment: this.#environment,
    });
    if (meanwhile !== undefined)
      await until(() => !shell.isRunning, { what: line, pause: () => this.type(meanwhile) });
    await shell.ended;
    return shell.allOutput;
  }

  /** Runs command lines in order, and compares their output with the expected output. */
  async compare(lines: readonly Shown[]): Promise<void> {
    for (const [line, expected] of lines) {
      const printed = await this.type(line);
      if (typeof expected === 'string') this.#t.equal(printed, `${expected}\n`, line);
      else if (expected instanceof RegExp) this.#t.match(printed, expected, line);
      else this.#t.match(JSON.parse(printed), expected, line);
    }
  }
}

/** Starts one node with etcd's flags, and with an additional port for legacy clients. */
async function startAlone(t: Test): Promise<Record<'HOST' | 'OLD', string>> {
  const directory = temporaryDirectory(t);
  const places = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const [HOST = '', OLD = ''] = places;
  const [client, old, peer] = places.map((place) => `http://${place}`);
  const flags = [
    ...['etcd', '--enable-v2=true', '--log-outputs=stdout', '--listen-client-urls'],
    ...[
      `${client},${old}`,
      '--advertise-client-urls',
      `${client}`,
      '--listen-peer-urls',
      `${peer}`,
    ],
    ...['--initial-advertise-peer-urls', `${peer}`, '--initial-cluster', `default=${peer}`],
  ];
  const node = new NodeProcess(flags, directory).endWith(t);
  await node.logged('gateway started');
  return { HOST, OLD };
}

const FILE = { modifiedIndex: Number, createdIndex: Number };
const FOO = { key: '/nosql/foo', value: 'bar', ...FILE };

/** The v2 commands. */
const TREE: readonly Shown[] = [
  ['etcdctl set key1 value1', 'value1'],
  ['etcdctl get key1', 'value1'],
  ['etcdctl set /nosql/foo bar', 'bar'],
  ['curl -sL -X PUT http://$HOST/v2/keys/nosql/foo -d value="bar"', { action: 'set', node: FOO }],
  ['etcdctl ls /nosql', '/nosql/foo'],
  [
    'curl -sL http://$HOST/v2/keys/nosql',
    { action: 'get', node: { key: '/nosql', dir: true, nodes: [FOO], ...FILE } },
  ],
  ['etcdctl get /nosql/foo', 'bar'],
  ['curl -sL http://$HOST/v2/keys/nosql/foo', { action: 'get', node: FOO }],
];

const CONDITIONS: readonly Shown[] = [
  ['etcdctl set /foo one', 'one'],
  [
    "etcdctl set --swap-with-value 'two' /foo three",
    /^Error: +101: Compare failed \(\[two != one\]\) \[\d+\]\n$/,
  ],
  [
    'curl -s "http://$HOST/v2/keys/foo?prevValue=two" -XPUT -d value=three',
    { errorCode: 101, message: 'Compare failed', cause: '[two != one]', index: Number },
  ],
  ['kvorum v2 get /foo', 'one'],
];

const MEMBERS: readonly Shown[] = [
  [
    'etcdctl member list',
    /^\w+: name=default peerURLs=http:\S+ clientURLs=http:\S+ isLeader=true\n$/,
  ],
  [
    'etcdctl member add infra1 http://127.0.0.1:1',
    /^Added member named infra1 with ID \w+ to cluster\n\nETCD_NAME="infra1"\nETCD_INITIAL_/,
  ],
  [
    "etcdctl member remove $(etcdctl member list | grep -w 127.0.0.1:1 | grep -o '^\\w*')",
    /^Removed member \w+ from cluster\n$/,
  ],
  [
    'etcdctl cluster-health',
    /^member \w+ is healthy: got healthy result from .*\ncluster is healthy\n$/,
  ],
];

const REGISTRY: readonly Shown[] = [
  [
    'curl -s "http://$HOST/new?size=5"',
    /^http:\/\/127\.0\.0\.1:\d+\/v2\/keys\/_etcd\/registry\/\w+$/,
  ],
  [
    'curl -s $(curl -s "http://$HOST/new?size=5")/_config/size',
    { action: 'get', node: { value: '5' } },
  ],
];

/** Returns a v3 command line that prints a key's mod revision. */
const revisionOf = (key: string): string =>
  `etcdctl get ${key} -w json | grep -o '"mod_revision":[0-9]*'`;
const REVISIONS: readonly Shown[] = [
  ['etcdctl put foo bar', 'OK'],
  [revisionOf('foo'), '"mod_revision":2'],
  ['etcdctl put foo1 bar1', 'OK'],
  [revisionOf('foo1'), '"mod_revision":3'],
  ['etcdctl put foo bar_new', 'OK'],
  [revisionOf('foo'), '"mod_revision":4'],
  ['etcdctl put foo1 bar1_new', 'OK'],
  [revisionOf('foo1'), '"mod_revision":5'],
  ['etcdctl get --prefix --rev=4 foo', 'foo\nbar_new\nfoo1\nbar1'],
  ['ETCDCTL_ENDPOINTS=$OLD etcdctl get foo', 'foo\nbar_new'],
  ['printf \'value("foo") = "bar_new"\\n\\nput foo 1\\n\\n\\n\' | etcdctl txn', 'SUCCESS\n\nOK'],
  [
    'id=$(etcdctl lease grant 10 | cut -d " " -f 2); etcdctl put --lease=$id backend/1 10.0.0.1;' +
      ' etcdctl lease keep-alive --once $id; etcdctl get backend/1; etcdctl lease revoke $id;' +
      ' etcdctl get backend/1',
    /^OK\nlease \w+ keepalived with TTL\(10\)\nbackend\/1\n10\.0\.0\.1\nlease \w+ revoked\n$/,
  ],
  ['etcdctl del foo', '1'],
];

t.test(
  'the v2 tutorial commands work with etcdctl and curl',
  needs('etcdctl', 'curl'),
  async (t) => {
    const { HOST, OLD } = await startAlone(t);
    const endpoints = { ETCDCTL_ENDPOINTS: `http://${HOST}`, KVORUM_ENDPOINTS: HOST };
    const typist = new Typist(t, { HOST, OLD, ETCDCTL_API: '2', ...endpoints });
    await typist.compare(TREE);
    const change = 'etcdctl set /web-service/backends/b1 10.0.0.1';
    t.equal(
      await typist.type('etcdctl watch --recursive /web-service/backends', change),
      '[set] /web-service/backends/b1\n10.0.0.1\n',
    );
    const wait = 'curl -sL "http://$HOST/v2/keys/web-service/backends?wait=true&recursive=true"';
    t.match(JSON.parse(await typist.type(wait, change)), {
      action: 'set',
      node: { key: '/web-service/backends/b1', value: '10.0.0.1', ...FILE },
    });
    await typist.compare([...CONDITIONS, ...MEMBERS, ...REGISTRY]);
  },
);

t.test(
  'the v3 tutorial commands for revisions, transactions and leases work',
  needs('etcdctl', 'curl'),
  async (t) => {
    const { HOST, OLD } = await startAlone(t);
    const endpoints = { ETCDCTL_ENDPOINTS: HOST, KVORUM_ENDPOINTS: HOST };
    const typist = new Typist(t, { OLD, ETCDCTL_API: '3', ...endpoints });
    await typist.compare(REVISIONS);
    await typist.compare([
      ['kvorum put a 10', 'OK'],
      ['kvorum put b toto', 'OK'],
      ['kvorum get a', 'a\n10'],
    ]);
    t.match(
      await typist.type('etcdctl watch foo | head -n 3', 'etcdctl put foo 2'),
      'PUT\nfoo\n2\n',
    );
  },
);

t.test('the voting example stores a session as keys', needs('etcdctl', 'curl'), async (t) => {
  const { HOST } = await startAlone(t);
  const VOTES = await startVoting(t, [HOST]);
  const typist = new Typist(t, { VOTES, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: HOST });
  const fruit = '{"title":"Meilleur fruit","options":["Pomme","Orange","Fraise"]}';
  const json = '"Content-Type: application/json"';
  const info = { active: true, created_at: Number, description: '', title: 'Meilleur fruit' };
  await typist.compare([
    [
      `curl -s -X POST $VOTES/sessions -H ${json} -d '${fruit}'`,
      { info, options: ['Pomme', 'Orange', 'Fraise'], session_id: /^[\da-f-]{36}$/ },
    ],
    [
      'etcdctl get / --prefix --keys-only | grep . | cut -d / -f 2,3,5-',
      [
        ...['votes/sessions/info', 'votes/sessions/options/1', 'votes/sessions/options/2'],
        ...['votes/sessions/options/3', 'votes/sessions/results/1', 'votes/sessions/results/2'],
        'votes/sessions/results/3',
      ].join('\n'),
    ],
    [
      'etcdctl get / --prefix | grep -A 1 info$ | tail -n 1',
      /^\{"title": "Meilleur fruit", "description": "", "created_at": [\d.]+, "active": true\}$/m,
    ],
    ['etcdctl get / --prefix | grep -A 1 options/1$ | tail -n 1', '{"text": "Pomme", "id": "1"}'],
    ['etcdctl get / --prefix | grep -A 1 results/1$ | tail -n 1', '0'],
  ]);
});
