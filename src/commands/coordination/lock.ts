/** `kvorum lock <name> [command...]`: holds a lock until interrupted, or while a command runs. */

import type { Client } from '../../../include/client.ts';
import type { HeldLock } from '../../../include/recipes.ts';
import type { RangeReply } from '../../../include/rpc.ts';
import { onAbort } from '../../base/abort.ts';
import { textToBytes } from '../../base/byte-text.ts';
import { outwaitRateLimit } from '../../client/operations/retry.ts';
import { createLock } from '../../client/recipes/lock.ts';
import { commandArguments } from '../line/arguments.ts';
import { type ChildOptions, runChild } from '../line/child-command.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, type Invocation, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, ReportedFailure, rejectArguments } from '../line/errors.ts';
import { secondsFlag, TAKES } from '../line/flag-values.ts';
import { whenAborted, whileJobRuns, withInterruptCleanup } from '../line/interrupts.ts';
import { JOB_GRACE_MS } from '../line/job.ts';

const DETAILS = `\
Without a command, acquires the lock, prints its key and holds it until Ctrl-C.

With a command, runs the command while holding the lock and exits with its exit code. The \
command's environment has ETCD_LOCK_KEY, ETCD_LOCK_REV and the fencing token KVORUM_LOCK_TOKEN.

On SIGTERM, or SIGHUP from kill, the command gets SIGTERM and may take as long as it needs. The \
processes that it leaves behind get SIGTERM next, and the lock is released when all have exited. \
If the lock is lost, or after a second signal, all get SIGTERM at once and SIGKILL \
${JOB_GRACE_MS / 1_000} seconds later. If kvorum itself is killed, the same happens, and SIGKILL \
comes after at most a third of the TTL.

If the terminal hangs up, all get SIGHUP first, which ends a script that traps only SIGTERM. Those \
that ignore SIGHUP keep running. To outlast the terminal, start kvorum with setsid: nohup has no \
effect on it.`;

export const command: Command = defineCommand({
  summary: 'acquire a distributed lock, or run a command under it',
  usage: '[flags] <name> [-- command...]',
  details: DETAILS,
  flags: {
    ttl: {
      ...TAKES.seconds,
      describe: 'TTL in seconds: the lock is released this long after its holder crashes',
      defaultDescription: '10',
    },
  },
  examples: [
    'kvorum lock deploy',
    'kvorum lock deploy --ttl 30 -- sh -c \'echo "token $KVORUM_LOCK_TOKEN"\'',
  ],
  jobStart: 1,
  byteArguments: { start: 0, end: 1 },
  run: async (argv, context) => {
    const [name, ...command] = commandArguments(argv);
    if (name === undefined) {
      return rejectArguments('lock takes a lock name argument and an optional command to execute');
    }
    const ttlSeconds = secondsFlag('ttl')(argv.ttl ?? '10');
    const invocation = await openInvocation(context, argv, 'range', 'history');
    const lock = createLock(invocation.client, textToBytes(name), { ttlSeconds });
    // If this process dies, the lease has about two thirds of its TTL left.
    const abandonment = { graceMs: Math.min(JOB_GRACE_MS, (ttlSeconds * 1_000) / 3) };
    // Keep an interrupt handler installed until the lock is released. Otherwise an interrupt
    // would kill the process and leave the lock held.
    await withInterruptCleanup(context, async (signal) => {
      const held = await lock.acquire({ signal }).catch((error: unknown) => {
        throw signal.aborted ? cancelled() : error;
      });
      if (command.length === 0) return hold(context, invocation, held, signal);
      // From here on, the command decides how to handle Ctrl-C.
      await whileJobRuns(context, ['SIGINT', 'SIGTERM'], (stop) =>
        runHolding(context, held, { words: command, stop, abandonment }, signal),
      );
    });
  },
});

/** Returns the error for an interrupted wait for a lock or for leadership. */
export function cancelled(): CommandError {
  return new CommandError(ExitCode.Error, 'context canceled');
}

/** Reads the key of a lock or leadership, which a rate limit must not take away again. */
export function readHeld(client: Client, key: Buffer, signal: AbortSignal): Promise<RangeReply> {
  return outwaitRateLimit(client, signal, () => client.range(key)).catch((error: unknown) => {
    throw signal.aborted ? cancelled() : error;
  });
}

async function hold(
  { terminal }: CommandContext,
  { client, printer, style }: Invocation,
  held: HeldLock,
  signal: AbortSignal,
): Promise<void> {
  try {
    printer.range(await readHeld(client, held.key, signal), style);
    terminal.flush();
    await whenAborted(AbortSignal.any([signal, held.lost]));
    if (!signal.aborted) throw new CommandError(ExitCode.Error, 'session expired');
  } finally {
    await release(held);
  }
}

async function runHolding(
  context: CommandContext,
  held: HeldLock,
  { stop, ...job }: Pick<ChildOptions, 'words' | 'stop' | 'abandonment'>,
  signal: AbortSignal,
): Promise<void> {
  const environment = {
    ETCD_LOCK_KEY: held.key.toString(),
    ETCD_LOCK_REV: String(held.revision),
    KVORUM_LOCK_TOKEN: String(held.token),
  };
  const stopReporting = onAbort(held.lost, () =>
    context.terminal.writeError('Error: session expired: the lock was lost, so the job must end\n'),
  );
  try {
    if (signal.aborted) throw cancelled();
    if (held.lost.aborted) throw new CommandError(ExitCode.Error, 'session expired');
    const failure = await runChild({
      ...job,
      terminal: context.terminal,
      environment,
      input: context.terminal.input === undefined ? 'ignore' : 'inherit',
      stop: { ...stop, urgent: AbortSignal.any([stop.urgent, held.lost]) },
    });
    if (held.lost.aborted) throw new ReportedFailure(ExitCode.Error);
    if (failure !== undefined) throw new CommandError(failure.exitCode, failure.text);
  } finally {
    stopReporting();
    await release(held);
  }
}

/** Releases the lock. Errors are ignored if the lock was already lost. */
async function release(held: HeldLock): Promise<void> {
  try {
    await held.release();
  } catch (error) {
    if (!held.lost.aborted) throw error;
  }
}
