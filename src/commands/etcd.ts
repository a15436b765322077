/**
 * `kvorum etcd`: starts a node from etcd's own flags, so an etcd start script only needs `kvorum`
 * in front. The arguments are parsed like Go's flag package does, not by yargs.
 */

import { ETCD_VERSION } from '../../include/gateway.ts';
import { RELEASE } from '../../include/release.ts';
import { ETCD_FLAGS } from './etcd/flags.ts';
import type { CommandContext } from './line/context.ts';
import { CommandError, ExitCode } from './line/errors.ts';
import { parseBoolean } from './line/flag-values.ts';
import type { Flags } from './line/settings.ts';

/** Arguments that request help in Go's flag package. */
const HELP_ARGS = ['-h', '-help', '--h', '--help'];

/** etcd's flags in the form that shell completion uses. */
export const ETCD_COMMAND_FLAGS: Flags = Object.fromEntries(
  [...ETCD_FLAGS].map(([name, { kind, text }]) => {
    const type = kind === 'boolean' ? ('boolean' as const) : ('string' as const);
    return [name, { type, describe: text }];
  }),
);

/**
 * Runs `kvorum etcd`.
 *
 * @param args the arguments after `kvorum etcd`
 */
export async function etcdCommand(args: readonly string[], context: CommandContext): Promise<void> {
  const { write, environment } = context.terminal;
  if (args[0] === 'grpc-proxy') {
    const remedy = 'clients may ask any member; kvorum etcd gateway passes connections on';
    throw new CommandError(ExitCode.Error, `kvorum has no grpc-proxy: ${remedy}`);
  }
  if (args[0] === 'gateway') {
    const { runTcpGateway } = await import('./etcd/tcp-gateway.ts');
    return runTcpGateway(args.slice(1), context);
  }
  if (args.some((word) => HELP_ARGS.includes(word))) return write(helpText());
  const { optionOf, readOptions } = await import('./etcd/options.ts');
  const options = await readOptions(args, environment);
  if (parseBoolean(optionOf(options.given, 'version'))) {
    return write(`etcd Version: ${ETCD_VERSION}\nkvorum Version: ${RELEASE}\n`);
  }
  const { readEtcdConfig } = await import('./etcd/server-config.ts');
  const config = readEtcdConfig(options, context.terminal);
  const { runServer } = await import('./server/run-server.ts');
  await runServer(config, context.terminal);
}

function helpText(): string {
  const lines = [
    'usage: kvorum etcd [flags]',
    '',
    'Starts a node from the flags of etcd. Each is also a variable, ETCD_DATA_DIR for --data-dir,',
    'and a key of the file that --config-file names.',
    '',
  ];
  const shown = [...ETCD_FLAGS].filter(([, { fate }]) => fate === 'used');
  for (const [name, { initial, text }] of shown) {
    lines.push(`  --${name} '${initial}'`, `    ${text}`);
  }
  const ignored = [...ETCD_FLAGS].filter(([, { fate }]) => fate === 'ignored');
  const rejected = [...ETCD_FLAGS].filter(([, { fate }]) => fate === 'refused');
  lines.push('', 'Without effect, and warned about when given another value than the default:');
  for (const [name, { text }] of ignored) lines.push(`  --${name}: ${text}`);
  lines.push('', 'Refused when given another value than the default:');
  for (const [name, { text }] of rejected) lines.push(`  --${name}: ${text}`);
  return `${lines.join('\n')}\n`;
}
