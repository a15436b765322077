/**
 * `kvorum etcd`: starts a node from etcd's own flags, so an etcd start script only needs `kvorum`
 * in front. The arguments are parsed like Go's flag package does, not by yargs.
 */

import { ETCD_VERSION } from '../../../include/gateway.ts';
import { RELEASE } from '../../../include/release.ts';
import { ETCD_FLAGS, type FlagSupport } from '../etcd/flags.ts';
import { type Command, defineCommand } from '../line/command.ts';
import type { CommandContext } from '../line/context.ts';
import { CommandError, ExitCode, HelpRequest } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import type { Flag, Flags } from '../line/settings.ts';

/** Arguments that request help in Go's flag package. */
const HELP_ARGS = ['-h', '-help', '--h', '--help'];

/** The help's heading for each kind of flag. */
const HEADINGS: Readonly<Record<FlagSupport, string>> = {
  used: 'Flags',
  ignored: 'Ignored flags (a non-default value logs a warning)',
  refused: 'Unsupported flags (a non-default value is an error)',
};

/** etcd's flags in the form that help and shell completion use. */
const ETCD_COMMAND_FLAGS: Flags = Object.fromEntries(
  [...ETCD_FLAGS].map(([name, { kind, initial, fate, text }]): [string, Flag] => [
    name,
    {
      type: kind === 'boolean' ? 'boolean' : 'string',
      valueType: kind,
      describe: text,
      defaultDescription: initial,
      group: HEADINGS[fate],
    },
  ]),
);

export const command: Command = defineCommand({
  summary: "run a node configured with etcd's flags",
  usage: '[flags]',
  details:
    'Each flag is also a variable, ETCD_DATA_DIR for --data-dir, and a key of the file that ' +
    '--config-file names.',
  flags: ETCD_COMMAND_FLAGS,
  examples: ['kvorum etcd --name a --data-dir a.etcd', 'kvorum etcd --config-file etcd.yaml'],
  isStandalone: true,
  runUnparsed: runEtcd,
});

async function runEtcd(args: readonly string[], context: CommandContext): Promise<void> {
  const { write, environment } = context.terminal;
  if (args[0] === 'grpc-proxy') {
    const remedy = 'connect clients to any member, or use kvorum etcd gateway as a TCP proxy';
    throw new CommandError(ExitCode.Error, `kvorum has no grpc-proxy: ${remedy}`);
  }
  if (args[0] === 'gateway') {
    const { runTcpGateway } = await import('../etcd/tcp-gateway.ts');
    return runTcpGateway(args.slice(1), context);
  }
  if (args.some((word) => HELP_ARGS.includes(word))) throw new HelpRequest(['etcd']);
  const { optionOf, readOptions } = await import('../etcd/options.ts');
  const options = await readOptions(args, environment);
  if (parseBoolean(optionOf(options.given, 'version'))) {
    return write(`etcd Version: ${ETCD_VERSION}\nkvorum Version: ${RELEASE}\n`);
  }
  const { readEtcdConfig } = await import('../etcd/server-config.ts');
  const { withOwnUrls, withUnresolvedOwnUrls } = await import('../etcd/own-urls.ts');
  if (parseBoolean(optionOf(options.given, 'check-config'))) {
    const { printConfigCheck } = await import('./check-config.ts');
    const config = readEtcdConfig(await withUnresolvedOwnUrls(options), context.terminal);
    return printConfigCheck([config], context.terminal);
  }
  const given = await withOwnUrls(options.given);
  const config = readEtcdConfig({ ...options, given }, context.terminal);
  const { runServer } = await import('./run-server.ts');
  await runServer(config, context.terminal);
}
