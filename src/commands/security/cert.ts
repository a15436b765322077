/** `kvorum cert init|issue|renew|show`: manages a private CA and the certificates it signs. */

import {
  AUTHORITY_DAYS,
  CERTIFICATE_DAYS,
  CERTIFICATE_DAYS_MAX,
  CERTIFICATE_WARNING_DAYS,
} from '../../../include/certificates.ts';
import { parseTimeIn } from '../../base/quantities.ts';
import { commandArguments, rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { UsageError } from '../line/errors.ts';
import { ownFlag, TAKES } from '../line/flag-values.ts';
import { type Flags, readSettings } from '../line/settings.ts';

const DIRECTORY_DEFAULT = 'certs';
const NAME_DEFAULT = 'kvorum CA';

/** The `--dir` flag, shared by all subcommands. */
const DIRECTORY = {
  ...TAKES.directory,
  describe: 'directory that holds the certificates and private keys',
  defaultDescription: DIRECTORY_DEFAULT,
} as const;

const force = (describe: string) => ({ type: 'boolean', describe }) as const;

const days = (defaultDescription: string) =>
  ({
    ...TAKES.integer,
    coerce: readDays,
    describe: 'validity period of the certificate, in days',
    defaultDescription,
  }) as const;

const CERT_ISSUE_FLAGS = {
  dir: DIRECTORY,
  conf: {
    ...TAKES.file,
    describe: 'nodes.conf file that lists the nodes to issue certificates for',
    defaultDescription: 'nodes.conf',
  },
  id: { ...TAKES.integer, describe: 'issue a certificate only for the node with this ID' },
  hosts: {
    ...TAKES.list,
    describe: 'extra host names and IP addresses (SANs) for node certificates, comma-separated',
  },
  server: {
    ...TAKES.text,
    describe: 'issue a certificate for the `kvorum etcd` member with this name, instead of --conf',
  },
  client: {
    ...TAKES.text,
    describe: 'issue a client certificate for this user, instead of node certificates',
  },
  days: days(String(CERTIFICATE_DAYS)),
  force: force('replace existing certificates and their private keys'),
} as const satisfies Flags;

const RENEW_DETAILS = `\
Each name is a file name without .crt, such as node-0 or alice; ca is the CA. Without names, \
renews every certificate except the CA. Private keys do not change, and running nodes reload \
the renewed certificates.`;

const initCommand = defineCommand({
  summary: 'create a private certificate authority (CA)',
  usage: '[flags]',
  flags: {
    dir: DIRECTORY,
    name: {
      ...TAKES.text,
      describe: 'common name (CN) of the CA certificate',
      defaultDescription: NAME_DEFAULT,
    },
    days: days(String(AUTHORITY_DAYS)),
    force: force('replace an existing CA; certificates that it signed must be issued again'),
  },
  json: 'messages',
  examples: ["kvorum cert init --dir certs --name 'Example CA'"],
  run: async (argv, { terminal }) => {
    rejectPositionals(argv, 2);
    const { initAuthority } = await import('./cert/issue.ts');
    const { dir = DIRECTORY_DEFAULT, name = NAME_DEFAULT, force = false } = argv;
    const validity = { nowMs: Date.now(), days: argv.days ?? AUTHORITY_DAYS };
    await initAuthority(terminal, { dir, name, force, validity });
  },
});

const issueCommand = defineCommand({
  summary: 'issue certificates for the nodes in nodes.conf, or for a client',
  usage: '[flags]',
  flags: CERT_ISSUE_FLAGS,
  json: 'messages',
  examples: [
    'kvorum cert issue --conf nodes.conf --hosts kvorum.example.com',
    'kvorum cert issue --client alice',
  ],
  run: async (argv, { terminal }) => {
    rejectPositionals(argv, 2);
    const { issueCertificates } = await import('./cert/issue.ts');
    const { dir = DIRECTORY_DEFAULT, force = false } = argv;
    const validity = { nowMs: Date.now(), days: argv.days ?? CERTIFICATE_DAYS };
    await issueCertificates(terminal, { ...argv, dir, force, validity });
  },
});

const renewCommand = defineCommand({
  summary: 'renew certificates with a later expiry date',
  usage: '[name…] [flags]',
  details: RENEW_DETAILS,
  flags: {
    dir: DIRECTORY,
    due: {
      type: 'boolean',
      describe: `renew only certificates that expire within ${CERTIFICATE_WARNING_DAYS} days`,
    },
    days: days(`${CERTIFICATE_DAYS}, or ${AUTHORITY_DAYS} for the CA`),
  },
  json: 'messages',
  examples: ['kvorum cert renew --due', 'kvorum cert renew alice --days 90'],
  run: async (argv, { terminal }) => {
    const names = commandArguments(argv, 2);
    const { renewCertificates } = await import('./cert/renew.ts');
    const { dir = DIRECTORY_DEFAULT, due = false, days } = argv;
    await renewCertificates(terminal, { dir, due, days, names, nowMs: Date.now() });
  },
});

const showCommand = defineCommand({
  summary: 'print the names, issuer and expiry date of certificates',
  usage: '[file…] [flags]',
  flags: { dir: DIRECTORY },
  examples: ['kvorum cert show', 'kvorum cert show certs/ca.crt -w json'],
  run: async (argv, { terminal }) => {
    const { format } = readSettings(argv, terminal.environment);
    const { showCertificates } = await import('./cert/show.ts');
    const { dir = DIRECTORY_DEFAULT } = argv;
    showCertificates(terminal, format, commandArguments(argv, 2), dir, Date.now());
  },
});

const DAY_MS = 86_400_000;

function readDays(text: string): number {
  const count = ownFlag('days', (days) => parseTimeIn(DAY_MS, days), 'a number of days')(text);
  if (count >= 1 && count <= CERTIFICATE_DAYS_MAX) return count;
  throw new UsageError(`--days ${count}: expected a number from 1 to ${CERTIFICATE_DAYS_MAX}`);
}

export const command: Command = defineCommand({
  summary: 'issue, renew and inspect TLS certificates',
  isOffline: true,
  usage: '<command>',
  examples: ['kvorum cert init', 'kvorum cert issue --client alice'],
  subcommands: { init: initCommand, issue: issueCommand, renew: renewCommand, show: showCommand },
});
