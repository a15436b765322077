/** `kvorum lease grant|revoke|timetolive|list|keep-alive`: manages leases. */

import type { Argv, CommandModule, InferredOptionTypes } from 'yargs';
import { ERRORS, ErrorCode, KvorumError } from '../../../include/errors.ts';
import { commandArguments, rejectPositionals } from '../line/arguments.ts';
import { type CommandContext, type Invocation, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, failAsConnection, rejectArguments } from '../line/errors.ts';
import { parseInteger, parseLeaseArgument } from '../line/flag-values.ts';
import { untilInterrupted, whenAborted } from '../line/interrupts.ts';
import type { Flags } from '../line/settings.ts';
import { rejectSubcommand } from '../line/subcommands.ts';

/** Flags of `lease timetolive`. */
export const LEASE_TIMETOLIVE_FLAGS = {
  keys: { type: 'boolean', describe: 'also print the keys attached to the lease' },
} as const satisfies Flags;

/** Flags of `lease keep-alive`. */
export const LEASE_KEEP_ALIVE_FLAGS = {
  once: { type: 'boolean', describe: 'renew the lease once and exit' },
} as const satisfies Flags;

/** Creates the `kvorum lease` command. */
export function leaseCommand(context: CommandContext): CommandModule {
  return {
    command: 'lease',
    describe: 'grant, renew, revoke and list leases',
    builder: (yargs: Argv) =>
      yargs
        .usage('$0 lease <command>')
        .example('$0 lease grant 60', '')
        .command(leaseGrantCommand(context))
        .command(leaseRevokeCommand(context))
        .command(leaseTimeToLiveCommand(context))
        .command(leaseListCommand(context))
        .command(leaseKeepAliveCommand(context)),
    handler: (argv) =>
      rejectSubcommand(argv, 'lease', ['grant', 'revoke', 'timetolive', 'list', 'keep-alive']),
  };
}

function leaseGrantCommand(context: CommandContext): CommandModule {
  return {
    command: 'grant',
    describe: 'create a lease with a TTL in seconds',
    builder: (yargs) =>
      yargs
        .usage('$0 lease grant [flags] <seconds>')
        .example("id=$($0 lease grant 60 | cut -d' ' -f2)", '')
        .example('$0 put workers/a alive --lease "$id"', ''),
    handler: async (argv) => {
      const args = commandArguments(argv, 2);
      if (args.length !== 1) rejectArguments('lease grant command needs TTL argument');
      const ttlSeconds = readSeconds(args[0] ?? '');
      const { client, printer } = await openInvocation(context, argv, 'leaseGrant');
      const reply = await client.grantLease(ttlSeconds).catch(explain('failed to grant lease'));
      printer.leaseGrant(reply);
    },
  };
}

function leaseRevokeCommand(context: CommandContext): CommandModule {
  return {
    command: 'revoke',
    describe: 'revoke a lease and delete the keys attached to it',
    builder: (yargs) =>
      yargs
        .usage('$0 lease revoke [flags] <id>')
        .example("id=$($0 lease grant 60 | cut -d' ' -f2)", '')
        .example('$0 lease revoke "$id"', ''),
    handler: async (argv) => {
      const args = commandArguments(argv, 2);
      if (args.length !== 1) rejectArguments('lease revoke command needs 1 argument');
      const id = parseLeaseArgument(args[0] ?? '');
      const { client, printer } = await openInvocation(context, argv, 'leaseRevoke');
      const reply = await client.revokeLease(id).catch(explain('failed to revoke lease'));
      printer.leaseRevoke(reply, id);
    },
  };
}

function leaseTimeToLiveCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof LEASE_TIMETOLIVE_FLAGS>> {
  return {
    command: 'timetolive',
    describe: 'print the remaining TTL of a lease',
    builder: (yargs) =>
      yargs
        .usage('$0 lease timetolive [flags] <id>')
        .options(LEASE_TIMETOLIVE_FLAGS)
        .example("id=$($0 lease grant 60 | cut -d' ' -f2)", '')
        .example('$0 lease timetolive "$id" --keys', ''),
    handler: async (argv) => {
      const args = commandArguments(argv, 2);
      if (args.length !== 1) rejectArguments('lease timetolive command needs lease ID as argument');
      const id = parseLeaseArgument(args[0] ?? '');
      const keys = argv.keys ?? false;
      const { client, printer } = await openInvocation(context, argv, 'leaseTimeToLive');
      const reply = await client.leaseTimeToLive(id, { keys }).catch(failAsConnection);
      printer.leaseTimeToLive(reply, { keys });
    },
  };
}

function leaseListCommand(context: CommandContext): CommandModule {
  return {
    command: 'list',
    describe: 'list all leases',
    builder: (yargs) => yargs.usage('$0 lease list [flags]').example('$0 lease list', ''),
    handler: async (argv) => {
      rejectPositionals(argv, 2);
      const { client, printer } = await openInvocation(context, argv, 'leaseList');
      printer.leaseList(await client.leases().catch(failAsConnection));
    },
  };
}

function leaseKeepAliveCommand(
  context: CommandContext,
): CommandModule<object, InferredOptionTypes<typeof LEASE_KEEP_ALIVE_FLAGS>> {
  return {
    command: 'keep-alive',
    describe: 'keep renewing a lease until Ctrl-C or until it is revoked',
    builder: (yargs) =>
      yargs
        .usage('$0 lease keep-alive [flags] <id>')
        .options(LEASE_KEEP_ALIVE_FLAGS)
        .example("id=$($0 lease grant 60 | cut -d' ' -f2)", '')
        .example('$0 lease keep-alive "$id"', ''),
    handler: async (argv) => {
      const args = commandArguments(argv, 2);
      if (args.length !== 1) rejectArguments('lease keep-alive command needs lease ID as argument');
      const id = parseLeaseArgument(args[0] ?? '');
      const invocation = await openInvocation(context, argv, 'leaseKeepAlive');
      if (argv.once === true) return renewOnce(invocation, id);
      await untilInterrupted(context, (signal) => keepAlive(context, invocation, id, signal));
    },
  };
}

async function renewOnce({ client, printer }: Invocation, id: bigint): Promise<void> {
  const reply = await client.keepAliveLease(id).catch(failAsConnection);
  if (reply.ttlSeconds <= 0) {
    const reason = ERRORS.get(ErrorCode.LeaseNotFound)?.text ?? '';
    throw new CommandError(ExitCode.BadConnection, reason);
  }
  printer.leaseKeepAlive(reply);
}

async function keepAlive(
  { terminal }: CommandContext,
  { client, printer }: Invocation,
  id: bigint,
  signal: AbortSignal,
): Promise<void> {
  const first = await client.keepAliveLease(id).catch(failAsConnection);
  if (first.ttlSeconds > 0) {
    printer.leaseKeepAlive(first);
    terminal.flush();
    const held = await client.adoptLease(id);
    held.onRenewed((reply) => {
      printer.leaseKeepAlive(reply);
      terminal.flush();
    });
    await whenAborted(AbortSignal.any([held.lost, signal]));
    held.stop();
    signal.throwIfAborted();
  }
  printer.leaseGone(id);
}

/** Parses a lease TTL in seconds. The server raises a TTL that is below its minimum. */
function readSeconds(text: string): number {
  try {
    return parseInteger(text);
  } catch (error) {
    return rejectArguments(`bad TTL (${error instanceof Error ? error.message : error})`);
  }
}

/** Returns a handler that rethrows a server error in etcdctl's format: `what (reason)`. */
function explain(what: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof KvorumError) || error.code === ErrorCode.Unreachable) throw error;
    throw new CommandError(ExitCode.Error, `${what} (${error.message})`);
  };
}
