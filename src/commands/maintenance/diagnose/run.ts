/** Gathers the facts for `kvorum diagnose`, and prints the report. */

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ArgumentsCamelCase } from 'yargs';
import { parseLocation } from '../../../backup/target/location.ts';
import { checkTarget } from '../../../backup/target/open-target.ts';
import { codeOf } from '../../../base/errors.ts';
import { usesTls } from '../../../client/routing/transport.ts';
import { readNodesConf } from '../../../node/peers/nodes-conf-file.ts';
import { asideName } from '../../../node/start/incarnation-file.ts';
import { commandArguments } from '../../line/arguments.ts';
import { type CommandContext, completeLogin } from '../../line/context.ts';
import { CommandError, ExitCode, ReportedFailure } from '../../line/errors.ts';
import {
  type FlagReader,
  flagReader,
  NODES_CONF_DEFAULT,
  readSettings,
  type Settings,
} from '../../line/settings.ts';
import { diagnose } from './advice.ts';
import {
  type Caller,
  endpointOf,
  type Findings,
  mergeFindings,
  unreadablePath,
  withoutDuplicates,
} from './facts.ts';
import { formatReport } from './format-report.ts';
import { readBackup, readSnapshot } from './read-archives.ts';
import { readDirectory } from './read-directory.ts';
import { readMembers } from './read-members.ts';
import { formatJsonReport, readJsonReport } from './report-file.ts';

/** Runs the command. @throws CommandError, KvorumError or NodeFault for invalid flags */
export async function runDiagnosis(
  context: CommandContext,
  argv: ArgumentsCamelCase,
): Promise<void> {
  const { terminal } = context;
  const settings = readSettings(argv, terminal.environment);
  const { format, hasDefaultEndpoints } = settings;
  if (format === 'fields' || format === 'protobuf') {
    throw new CommandError(ExitCode.BadFeature, `${format} not supported as output format`);
  }
  const flag = flagReader(argv, terminal.environment);
  const caller = callerOf(settings, flag);
  const paths = commandArguments(argv);

  // Members are read last, so that a backup of a running cluster is never ahead of them.
  const all: Findings[] = [];
  for (const path of paths) all.push(await readPath(context, path, flag));
  const useful = paths.filter((_, slot) => all[slot]!.sources.length > 0);
  if (paths.length === 0 || !hasDefaultEndpoints) {
    const listed = hasDefaultEndpoints ? caller.conf?.nodes.map(endpointOf) : undefined;
    const complete = await completeLogin(context, settings);
    all.push(await readMembers(context, complete, listed ?? settings.endpoints));
  }
  const facts = { ...withoutDuplicates(mergeFindings(all)), caller: { ...caller, paths: useful } };
  const diagnosis = diagnose(facts);
  terminal.write(
    format === 'json'
      ? formatJsonReport(facts, diagnosis)
      : formatReport(facts, diagnosis, terminal.columns),
  );
  if (facts.sources.length === 0) throw new ReportedFailure(ExitCode.Error);
}

async function readPath(
  { terminal }: CommandContext,
  given: string,
  flag: FlagReader,
): Promise<Findings> {
  // A URL that is rejected may hold a secret.
  let shown = 'a URL';
  try {
    const location = parseLocation('the source', given);
    const isLocal = location.kind === 'directory';
    shown = isLocal ? location.path : given;
    if (isLocal && statSync(shown).isFile()) return readJsonReport(shown) ?? readSnapshot(shown);
    const config = { location, credentialsFile: flag('backup-credentials-file') };
    for (const warning of checkTarget(config, terminal.environment)) {
      terminal.writeError(`Warning: ${warning}\n`);
    }
    const backup = await readBackup(shown, config, terminal.environment);
    if (backup !== undefined) return backup;
    return isLocal ? readDirectory(shown) : unreadablePath(shown, 'it holds no backups');
  } catch (cause) {
    const isMissing = codeOf(cause) === 'ENOENT';
    const missing = 'it does not exist; to query a running member, use --endpoints';
    return unreadablePath(shown, isMissing ? missing : cause);
  }
}

function callerOf(settings: Settings, flag: FlagReader): Omit<Caller, 'paths'> {
  const { tls, login } = settings;
  const confPath = flag('conf') ?? (existsSync(NODES_CONF_DEFAULT) ? NODES_CONF_DEFAULT : '');
  const file = (name: string, path: string | undefined): string[] =>
    path === undefined ? [] : [`--${name}`, resolve(path)];
  const isSecure = usesTls(settings);
  const tlsFlags = [
    ...file('cacert', tls?.trustedCaFile),
    ...file('cert', tls?.certFile),
    ...file('key', tls?.keyFile),
    ...(tls?.skipVerify ? ['--insecure-skip-tls-verify'] : []),
  ];
  if (tlsFlags.length === 0) tlsFlags.push('--insecure-transport=false');
  return {
    conf: confPath === '' ? undefined : readNodesConf(resolve(confPath)),
    clientFlags: [...(isSecure ? tlsFlags : []), ...(login ? ['--user', login.user] : [])],
    backupFlags: ['backup-credentials-file', 'backup-identity-file'].flatMap((name) =>
      file(name, flag(name)),
    ),
    scheme: isSecure ? 'https' : 'http',
    asideName: asideName(Date.now()),
  };
}
