/**
 * Runs the examples in the developer pages, each page on a new three-node cluster.
 *
 * A `js` or `ts` block is a program, and must print what its `// prints:` comments say, without a
 * warning. If it has no client, it is given one. A `ts` block must also pass the type check.
 *
 * In a `console` block, each line that starts with `$ ` is a command, and must print the lines
 * below it, where `...` matches any text. A command that ends with `&` keeps running after its
 * first line of output. Other blocks are not run.
 *
 * test/packaging/packed.test.ts runs the examples of the embedding page, and reader.test.ts those
 * of the README and the quickstart.
 */

import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import { Child } from '../support/child.ts';
import { startCluster } from '../support/cluster/processes.ts';
import { printedBy, toPattern, withClient } from '../support/examples/blocks.ts';
import { createProject } from '../support/examples/project.ts';
import { freePorts } from '../support/free-ports.ts';
import { SHELL_COMMAND } from '../support/program.ts';
import { needs } from '../support/requirements.ts';

const ROOT = resolve(import.meta.dirname, '../..');

const PAGES = [
  'docs/develop/client.md',
  'docs/develop/recipes.md',
  'docs/develop/etcd-clients.md',
  'docs/develop/service-discovery.md',
];

/** The development cluster as the pages show it: three native ports, then a client port. */
const DOCUMENTED = ['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003', '127.0.0.1:2379'];

const runFile = promisify(execFile);

/** Where a page's examples run. */
type Context = {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
};

t.setTimeout(600_000);

/** Runs a program, and returns the name of its file. */
async function checkProgram(
  t: Test,
  name: string,
  code: string,
  context: Context,
): Promise<string> {
  const { cwd, env } = context;
  await writeFile(join(cwd, name), withClient(code));
  const { stdout, stderr } = await runFile(process.execPath, [name], { cwd, env });
  t.strictSame({ stdout, stderr }, { stdout: printedBy(code), stderr: '' }, code.split('\n')[0]!);
  return name;
}

async function checkTypes(t: Test, programs: readonly string[], { cwd }: Context): Promise<void> {
  const files = [...programs, join(ROOT, 'src/gateway/ui/files.d.ts')];
  const project = { extends: join(ROOT, 'tsconfig.json'), include: [], files };
  await writeFile(join(cwd, 'tsconfig.json'), JSON.stringify(project));
  const checked = runFile(join(ROOT, 'node_modules/.bin/tsc'), ['-p', cwd]);
  t.equal((await checked.catch((error) => error)).stdout, '', 'the examples compile');
}

/** Runs a shell command, and returns its stdout and stderr. */
async function runShell(t: Test, command: string, { cwd, env }: Context): Promise<string> {
  const line = command.replace(/(?<=^|\| )kvorum(?= )/g, SHELL_COMMAND);
  if (!line.endsWith('&')) {
    return (await runFile('bash', ['-c', `exec 2>&1; ${line}`], { cwd, env })).stdout;
  }
  const background = ['bash', '-c', `exec 2>&1 ${line.slice(0, -1)}`];
  return new Child(background, { cwd, inherited: env, isInteractive: true }).endWith(t).line(0);
}

async function checkCommands(t: Test, block: string, context: Context): Promise<void> {
  for (const step of block.split(/^\$ /m).slice(1)) {
    const [command = '', ...output] = step.trimEnd().split('\n');
    t.match(await runShell(t, command, context), toPattern(output), command);
  }
}

for (const page of PAGES) {
  t.test(`the examples in ${page} work as shown`, needs('etcdctl', 'curl'), async (t) => {
    const [clientPort] = await freePorts(1);
    const cluster = await startCluster(t, { attributes: { 0: `client=${clientPort}` } });
    await cluster.node(0).logged('gateway started');
    await cluster.untilVersion([0, 1, 2], PROTOCOL_VERSION);
    const { endpoints } = cluster;
    const env = {
      ...process.env,
      KVORUM_ENDPOINTS: endpoints.join(),
      KVORUM_COMMAND_TIMEOUT: '60s',
      ETCDCTL_API: '3',
      ETCDCTL_COMMAND_TIMEOUT: '60s',
    };
    const context = { cwd: await createProject(t, 'recipes'), env };

    const actual = [...endpoints, `127.0.0.1:${clientPort}`];
    const text = await readFile(join(ROOT, page), 'utf8');
    const mapped = text.replace(/127\.0\.0\.1:\d+/g, (at) => actual[DOCUMENTED.indexOf(at)] ?? at);
    const blocks = [...mapped.matchAll(/^```(js|ts|console)\n([\s\S]*?)^```$/gm)];
    t.ok(blocks.length > 0, 'the page has examples');
    const programs: string[] = [];
    for (const [at, [, kind, body = '']] of blocks.entries()) {
      if (kind === 'console') await checkCommands(t, body, context);
      else programs.push(await checkProgram(t, `block-${at}.${kind}`, body, context));
    }
    const typed = programs.filter((name) => name.endsWith('.ts'));
    if (typed.length > 0) await checkTypes(t, typed, context);
  });
}
