/** `kvorum dev`: runs a development cluster in one process, with a worker thread per node. */

import { DNS_DEV_PORT } from '../../../include/dns.ts';
import { parseGoBoolean } from '../../base/go-boolean.ts';
import { SETTING_NAMES, settingOf } from '../../server/settings/table.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import type { CommandContext } from '../line/context.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { type Flags, flagReader } from '../line/settings.ts';
import { CHECK_CONFIG_FLAG, flagsOf, readServerSettings } from '../server/flags.ts';

const SHARED_FLAGS = flagsOf(SETTING_NAMES.filter((name) => settingOf(name).isServeOnly !== true));

/** Flags of `kvorum dev`. */
export const DEV_FLAGS: Flags = {
  tls: { type: 'boolean', describe: 'Use TLS on all ports, with generated certificates' },
  'check-config': CHECK_CONFIG_FLAG,
  ...SHARED_FLAGS,
  'listen-dns': { ...SHARED_FLAGS['listen-dns'], defaultDescription: `127.0.0.1:${DNS_DEV_PORT}` },
};

const DETAILS = `\
Runs every node of nodes.conf, or three nodes on ports 7001 to 7003 if there is
no such file.`;

export const command: Command = defineCommand({
  summary: 'run a development cluster in this process',
  usage: '',
  details: DETAILS,
  flags: DEV_FLAGS,
  examples: ['kvorum dev', 'kvorum dev --tls'],
  isStandalone: true,
  run: async (argv, context) => {
    rejectPositionals(argv);
    if (argv['check-config'] === true) return checkDev(argv, context);
    const { runDev } = await import('./run-dev.ts');
    const { terminal } = context;
    const { environment } = terminal;
    const settings = readServerSettings(argv, environment);
    if (!wantsTls(argv, environment)) return runDev(settings, terminal);
    const { createDevCertificates } = await import('./dev-certificates.ts');
    const { flags, clientFlags } = await createDevCertificates(settings, terminal);
    await runDev(readServerSettings({ ...argv, ...flags }, environment), terminal, clientFlags);
  },
});

async function checkDev(
  argv: Readonly<Record<string, unknown>>,
  { terminal }: CommandContext,
): Promise<void> {
  const { printConfigCheck } = await import('./check-config.ts');
  const { readDevConfigs } = await import('../server/dev-config.ts');
  const { environment } = terminal;
  const settings = readServerSettings(argv, environment);
  if (!wantsTls(argv, environment))
    return printConfigCheck(readDevConfigs(settings, terminal), terminal);
  const flags = (await import('./dev-certificates.ts')).devTlsFlags(settings);
  const configs = readDevConfigs(readServerSettings({ ...argv, ...flags }, environment), terminal);
  // The certificates do not exist until the start issues them.
  await printConfigCheck(
    configs.map((config) => ({ ...config, tls: undefined })),
    terminal,
  );
}

/** Reads `--tls` or its variable. @throws CommandError for a word that is not a boolean */
function wantsTls(
  argv: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): boolean {
  const text = String(argv.tls ?? flagReader(argv, environment)('tls') ?? false);
  const isOn = parseGoBoolean(text);
  if (isOn !== undefined) return isOn;
  throw new CommandError(ExitCode.Error, `KVORUM_TLS "${text}": expected true or false`);
}
