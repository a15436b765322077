/** The table of docs/develop/recipes.md, on a terminal, for every command that runs a job. */

import t, { type Test } from 'tap';
import { isRunning, writeJob } from '../../support/cluster/job-script.ts';
import { PseudoTerminal } from '../../support/cluster/pseudo-terminal.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { SHELL_COMMAND } from '../../support/program.ts';
import { findProgram, needsAll } from '../../support/requirements.ts';
import { nextPoll, until } from '../../support/wait.ts';

t.setTimeout(600_000);
t.jobs = 3;

const { client, environment } = await startOneNode(t);
const { revision } = await client.put('watched', '');
await client.v2.put('/other', '');
await client.v2.put('/watched', '');

const HOLDERS = ['lock NAME --ttl=600 -- sh job', 'service register NAME --port=1 -- sh job'];
const WATCHES = [
  `watch watched --rev=${revision}`,
  'service watch NAME',
  'v2 exec-watch /watched --after-index=1',
].map((line) => `${line} -- sh job`);
const CHECK = "service register NAME --port=1 --interval=10m --check-cmd 'exec sh job'";
const AWAIT_GO = 'until [ -e go ]; do sleep 0.05; done';

let count = 0;

/** Runs kvorum as the first process of a terminal's session, as `ssh -t` does. */
async function start(t: Test, line: string, script: string, steps: string[], wrapper = '') {
  const name = `job${count++}`;
  const { cwd, started } = writeJob(t, `echo $$ >new; mv new command\n${script}`);
  const command = `echo $$ >kvorum; exec ${wrapper} ${SHELL_COMMAND} ${line.replace('NAME', name)}`;
  const terminal = new PseudoTerminal(t, command, { cwd, environment });
  const job = await started(['command', 'kvorum', ...steps]);
  const signal = (step: string, name: string) => process.kill(job.pids.get(step)!, name);
  const gone = (step: string) =>
    until(() => !isRunning(job.pids.get(step)!), { what: `the end of ${step}`, pause: nextPoll });
  const holders = async () => (await client.range(`${name}/`, { prefix: true })).kvs;
  const leaves = async (...left: string[]) => {
    await gone('kvorum');
    t.strictSame([job.running(), await holders()], [left, []]);
  };
  return { ...job, terminal, signal, gone, holders, leaves };
}

function row(name: string, lines: string[], check: (t: Test, line: string) => Promise<void>): void {
  for (const line of lines) t.test(`${name}: ${line}`, (t) => check(t, line));
}

// The terminal closes with kvorum, so only a process under nohup shows what kvorum has left alone.
row('an exit leaves the others alone', [...HOLDERS, ...WATCHES], async (t, line) => {
  const job = await start(t, line, `step server nohup & ${AWAIT_GO}; exit 130`, ['server']);
  job.create('go');
  await job.terminal.shown('exit status 130');
  t.ok(job.running().includes('server'));
});

row('so does an exit after Ctrl-C', [...HOLDERS, ...WATCHES], async (t, line) => {
  const script = `trap 'exit 0' INT; step server nohup & step child`;
  const job = await start(t, line, script, ['server', 'child']);
  job.terminal.type('\x03');
  for (const step of ['command', 'child']) await job.gone(step);
  await job.leaves('server');
});

row('a death by Ctrl-C ends the others', HOLDERS, async (t, line) => {
  const job = await start(t, line, 'step server nohup & step child', ['server', 'child']);
  job.terminal.type('\x03');
  await job.leaves();
});

row('so does a death by another signal', [...HOLDERS, ...WATCHES], async (t, line) => {
  const job = await start(t, line, 'step child nohup', ['child']);
  job.signal('command', 'SIGKILL');
  await job.terminal.shown('signal: killed');
  t.notOk(job.running().includes('child'));
});

row('SIGTERM ends the job', [...HOLDERS, ...WATCHES, CHECK], async (t, line) => {
  const job = await start(t, line, 'step child nohup', ['child']);
  job.signal('kvorum', 'SIGTERM');
  await job.leaves();
});

row('SIGHUP on a live terminal lets the job clean up', [HOLDERS[0]], async (t, line) => {
  const job = await start(t, line, `trap 'echo clean; exit' TERM; step child & wait`, ['child']);
  job.signal('kvorum', 'SIGHUP');
  await job.leaves();
  t.equal(job.read('output'), 'clean\n');
});

row('a command may finish first', WATCHES, async (t, line) => {
  const job = await start(t, line, 'kill $PPID; sleep 0.5; echo finished', []);
  await job.leaves();
  t.equal(job.read('output'), 'finished\n');
});

row('a repeated signal kills the job', [...HOLDERS, ...WATCHES], async (t, line) => {
  const script = `trap '' TERM HUP; step child & while kill $PPID; do sleep 0.2; done`;
  await (await start(t, line, script, ['child'])).leaves();
});

row('a hangup ends an interactive shell, and spares nohup', HOLDERS, async (t, line) => {
  const script = 'step server nohup & HISTFILE= exec bash --norc >/dev/tty 2>&1';
  const job = await start(t, line, script, ['server']);
  job.terminal.type(`sh -c 'echo $$ >new; mv new typed; exec sleep 600'\n`);
  await job.created('typed');
  job.terminal.hangUp();
  await job.leaves('server');
  t.notOk(isRunning(Number(job.read('typed'))));
});

row('a hangup ends the job', [...HOLDERS, ...WATCHES, CHECK], async (t, line) => {
  const job = await start(t, line, 'step child', ['child']);
  job.terminal.hangUp();
  for (const step of ['command', 'child']) await job.gone(step);
  await job.leaves();
});

row('a hangup under nohup is explained', [...HOLDERS, CHECK], async (t, line) => {
  const job = await start(t, line, 'step child', ['child'], 'nohup');
  job.terminal.hangUp();
  await job.gone('kvorum');
  t.match(job.read('nohup.out'), /SIGHUP.*use setsid/);
});

t.test(
  "a lost lock is reported at once, with another user's process",
  needsAll({ root: process.getuid?.() === 0, setpriv: !!findProgram('setpriv') }),
  async (t) => {
    const script = `exec setpriv --reuid=65534 sh -c 'echo changed >/dev/tty; exec sleep 600'`;
    const job = await start(
      t,
      HOLDERS[0]!,
      script,
      [],
      'setpriv --bounding-set=-kill --inh-caps=-kill',
    );
    await job.terminal.shown('changed');
    await client.revokeLease((await job.holders())[0]!.lease);
    await job.terminal.shown('the lock was lost');
    await job.terminal.shown(`no permission to signal process ${job.pids.get('command')}`);
    job.signal('command', 'SIGKILL');
    t.equal(await job.terminal.ended(), 1);
  },
);
