/** `kvorum service register|list|resolve|watch`: service registration and discovery. */

import { networkInterfaces } from 'node:os';
import type { InferredOptionTypes } from 'yargs';
import { SERVICES_PREFIX, type ServiceEndpoints } from '../../../include/recipes.ts';
import { parseTimeIn } from '../../base/quantities.ts';
import { countServices, resolveService, watchService } from '../../client/recipes/services.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import {
  argumentsAfterDashes,
  argumentsBeforeDashes,
  commandArguments,
  onlyArgument,
  rejectPositionals,
} from '../line/arguments.ts';
import { runChild, runForEvent } from '../line/child-command.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, type Invocation, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, rejectArguments } from '../line/errors.ts';
import { countFlag, durationFlag, ownFlag, readPort, TAKES } from '../line/flag-values.ts';
import { untilInterrupted, whileJobRuns, withInterruptCleanup } from '../line/interrupts.ts';
import { checkingLeader } from '../line/leader-check.ts';
import { type Flags, unsupportedFormat } from '../line/settings.ts';
import { explainHangup } from '../line/signals.ts';
import { warnOfNoMatch } from '../line/unknown-names.ts';
import { printLine } from '../printers/printer.ts';
import { isTtyStream } from '../terminal/terminal.ts';
import { checksOf } from './service/checks.ts';
import { type KeepOptions, keepRegistered } from './service/keep-registered.ts';

const TAG_FLAG = {
  // Without `nargs`, a list would take the arguments after it, and with them a job.
  tag: {
    ...TAKES.text,
    array: true,
    nargs: 1,
    describe: 'tag to attach to the instance; may be repeated',
  },
} as const satisfies Flags;

const SERVICE_REGISTER_FLAGS = {
  port: { ...TAKES.integer, describe: 'port on which the service listens (required)' },
  address: {
    ...TAKES.text,
    describe: 'host name or IP address at which clients reach the service',
    defaultDescription: 'the first external address of this machine',
  },
  ...TAG_FLAG,
  weight: {
    ...TAKES.integer,
    describe: 'load-balancing weight, relative to the other instances',
    defaultDescription: '100',
  },
  'check-http': {
    ...TAKES.text,
    describe: 'health check: this URL, or this path on --port, must return a 2xx status',
  },
  'check-tcp': {
    ...TAKES.text,
    describe: 'health check: this host:port, or local port, must accept TCP connections',
  },
  'check-cmd': { ...TAKES.text, describe: 'health check: this shell command must exit with 0' },
  interval: {
    ...TAKES.duration,
    describe: 'interval between health checks, which is also their timeout',
    defaultDescription: '2s',
  },
  'deregister-after': {
    ...TAKES.duration,
    describe: 'deregister the instance after health checks have failed for this long',
    defaultDescription: '0s',
  },
  ttl: {
    ...TAKES.seconds,
    describe: 'lease TTL in seconds: the registration expires this long after a crash',
    defaultDescription: '10',
  },
} as const satisfies Flags;

/** The flags of `service resolve` and `service watch`. */
const SERVICE_FIND_FLAGS = {
  tag: { ...TAG_FLAG.tag, describe: 'select only instances with this tag; may be repeated' },
} as const satisfies Flags;

/** Bounds of the check interval: no busy loop, and no longer than a timer can wait. */
const INTERVAL_MIN_MS = 10;
const INTERVAL_MAX_MS = 86_400_000;

const REGISTER_DETAILS = `\
Keeps a service instance registered while its health checks pass, until Ctrl-C.

With a command, runs the command as the service and exits with its exit code. Signals are \
forwarded to the command. On SIGTERM, the instance is deregistered before the command and \
the processes that it started are stopped.`;

const WATCH_DETAILS = `\
Prints the addresses of a service now and whenever they change. A command after -- runs each \
time, with KVORUM_SERVICE and KVORUM_SERVICE_ADDRESSES in its environment.`;

/** Signals forwarded to the child. TYPED ones are not forwarded on a TTY, which sends them too. */
const FORWARDED_SIGNALS: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2'];
const KEYBOARD_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT'];

type RegisterFlags = InferredOptionTypes<typeof SERVICE_REGISTER_FLAGS>;

const registerCommand = defineCommand({
  summary: 'keep a service instance registered while it is healthy',
  usage: '[flags] <name> [-- command...]',
  details: REGISTER_DETAILS,
  flags: SERVICE_REGISTER_FLAGS,
  jobStart: 1,
  examples: [
    'kvorum service register web --port 8080 --check-http /health',
    'kvorum service register web --port 8080 -- python3 -m http.server 8080',
  ],
  run: async (argv, context) => {
    const [name, ...command] = commandArguments(argv, 2);
    if (name === undefined) return rejectArguments('service register needs a service name');
    const what = readRegistration(name, argv);
    const { client } = await openInvocation(context, argv, undefined, 'history');
    const tell = (line: string): void => context.terminal.writeError(`${line}\n`);
    const options = { ...what, client, tell };
    if (command.length > 0) return runRegistered(context, options, command);
    await withInterruptCleanup(context, (signal) => keepRegistered(options, signal));
  },
});

function readRegistration(name: string, argv: RegisterFlags): Omit<KeepOptions, 'client' | 'tell'> {
  const port = readPort('port', argv.port) ?? rejectArguments('service register needs --port');
  const { tag: tags, 'check-http': http, 'check-tcp': tcp, 'check-cmd': line } = argv;
  const address = formatEndpoint(argv.address ?? ownAddress(), port);
  const intervalMs = durationFlag('interval')(argv.interval ?? '2s');
  if (intervalMs < INTERVAL_MIN_MS || intervalMs > INTERVAL_MAX_MS) {
    rejectArguments(`--interval ${argv.interval}: expected 10ms to 24h`);
  }
  const weight = argv.weight === undefined ? undefined : countFlag('weight')(argv.weight);
  return {
    title: name,
    name: `${SERVICES_PREFIX}${name}`,
    endpoint: { address, metadata: { tags, weight } },
    ttlSeconds: readTtl(argv.ttl ?? '10'),
    checks: checksOf({ http, tcp, line }, port),
    intervalMs,
    deregisterAfterMs: durationFlag('deregister-after')(argv['deregister-after'] ?? '0s'),
  };
}

/** Returns this machine's first external address, preferring IPv4, or else 127.0.0.1. */
function ownAddress(): string {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const outer = addresses.filter(({ internal, address }) => !internal && !/^fe80:/i.test(address));
  return (outer.find(({ family }) => family === 'IPv4') ?? outer[0])?.address ?? '127.0.0.1';
}

/** Runs the service's command. The service is deregistered before the command is stopped. */
async function runRegistered(
  context: CommandContext,
  options: KeepOptions,
  words: readonly string[],
): Promise<void> {
  const { terminal, interrupts } = context;
  const { input } = terminal;
  const isTty = input !== undefined && isTtyStream(input);
  // Inside `kvorum shell`, the shell handles signals.
  const passedOn =
    interrupts === undefined ? [...FORWARDED_SIGNALS, ...(isTty ? [] : KEYBOARD_SIGNALS)] : [];
  const failure = await whileJobRuns(context, ['SIGINT', 'SIGTERM', ...passedOn], async (stop) => {
    const [gone, leave] = [new AbortController(), new AbortController()];
    const signal = AbortSignal.any([stop.requested, gone.signal]);
    const kept = keepRegistered(options, signal).finally(() => leave.abort());
    try {
      return await runChild({
        words,
        terminal,
        environment: {},
        input: input === undefined ? 'ignore' : 'inherit',
        stop: { ...stop, requested: leave.signal },
        passedOn,
      });
    } finally {
      gone.abort();
      await kept;
    }
  });
  if (failure?.signal === 'SIGHUP') explainHangup();
  if (failure !== undefined) throw new CommandError(failure.exitCode, failure.text);
}

const readTtl = ownFlag(
  'ttl',
  (text) => parseTimeIn(1_000, text),
  'seconds, or a duration such as 1m',
);

const listCommand = defineCommand({
  summary: 'list all services with their number of instances',
  usage: '[flags]',
  examples: ['kvorum service list'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2, 'service list takes no argument');
    const { client, settings } = await openInvocation(context, argv, undefined);
    const isJson = wantsJson(settings);
    const counts = await countServices(client, SERVICES_PREFIX);
    for (const [name, count] of counts) {
      const line = isJson ? JSON.stringify({ name, count }) : `${name} ${count}`;
      printLine(context.terminal.write, line);
    }
  },
});

const resolveCommand = defineCommand({
  summary: 'print the addresses of the instances of a service',
  usage: '[flags] <name>',
  flags: SERVICE_FIND_FLAGS,
  examples: ['kvorum service resolve web'],
  run: async (argv, context) => {
    const name = onlyArgument(argv, 2, 'service resolve needs exactly one service name');
    const { client, settings } = await openInvocation(context, argv, undefined);
    const isJson = wantsJson(settings);
    const found = withTags(await resolveService(client, `${SERVICES_PREFIX}${name}`), argv.tag);
    if (found.length === 0) {
      throw new CommandError(ExitCode.Error, `no instance of ${name} is registered`);
    }
    for (const instance of found) {
      printLine(context.terminal.write, isJson ? JSON.stringify(instance) : instance.address);
    }
  },
});

const watchCommand = defineCommand({
  summary: 'print the addresses of a service whenever they change',
  usage: '[flags] <name> [-- command...]',
  details: WATCH_DETAILS,
  flags: SERVICE_FIND_FLAGS,
  examples: [
    'kvorum service watch web',
    'kvorum service watch web -- sh -c \'echo "$KVORUM_SERVICE_ADDRESSES"\'',
  ],
  run: async (argv, context) => {
    const [name, ...rest] = argumentsBeforeDashes(argv, 2);
    if (name === undefined || rest.length > 0)
      return rejectArguments('service watch needs exactly one service name');
    const invocation = await openInvocation(context, argv, undefined, 'history');
    const command = argumentsAfterDashes(argv) ?? [];
    await untilInterrupted(context, (signal) =>
      checkingLeader(context, invocation.client, () =>
        follow(context, invocation, { name, tags: argv.tag, command }, signal),
      ),
    );
  },
});

type WatchTarget = {
  readonly name: string;
  readonly tags: readonly string[] | undefined;
  readonly command: readonly string[];
};

async function follow(
  context: CommandContext,
  { client, settings }: Invocation,
  { name, tags, command }: WatchTarget,
  signal: AbortSignal,
): Promise<void> {
  const { terminal } = context;
  const isJson = wantsJson(settings);
  let before: string | undefined;
  for await (const all of watchService(client, `${SERVICES_PREFIX}${name}`, { signal })) {
    const found = withTags(all, tags);
    const addresses = found.map(({ address }) => address).join(' ');
    const line = isJson ? JSON.stringify(found) : addresses;
    if (line === before) continue;
    if (before === undefined && found.length === 0) {
      const what = all.size === 0 ? 'is registered for' : 'has every --tag in';
      warnOfNoMatch(terminal, `no instance ${what} the service`, name);
    }
    before = line;
    printLine(terminal.write, line);
    await terminal.drained();
    if (command.length === 0) continue;
    const environment = { KVORUM_SERVICE: name, KVORUM_SERVICE_ADDRESSES: addresses };
    const failure = await runForEvent(context, command, environment);
    if (failure !== undefined) terminal.writeError(`${command[0]}: ${failure.text}\n`);
  }
  signal.throwIfAborted();
}

/** Returns the instances that have all the given tags, sorted by address. */
function withTags(found: ServiceEndpoints, tags: readonly string[] = []) {
  const hasAll = (metadata: unknown): boolean => {
    const about = typeof metadata === 'object' && metadata !== null ? metadata : {};
    const own: unknown = 'tags' in about ? about.tags : [];
    return tags.every((tag) => Array.isArray(own) && own.includes(tag));
  };
  const instances = [...found.values()].filter(({ metadata }) => hasAll(metadata));
  return instances.sort((a, b) => (a.address < b.address ? -1 : 1));
}

/** Returns true for JSON output and false for simple output. Throws for any other format. */
function wantsJson({ format }: Invocation['settings']): boolean {
  if (format === 'simple' || format === 'json') return format === 'json';
  throw unsupportedFormat(format);
}

export const command: Command = defineCommand({
  summary: 'register and discover services',
  usage: '<command>',
  examples: ['kvorum service list'],
  subcommands: {
    register: registerCommand,
    list: listCommand,
    resolve: resolveCommand,
    watch: watchCommand,
  },
});
