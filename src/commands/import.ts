/**
 * `kvorum import [file]`: loads pairs from JSON lines in the format of `kvorum export`.
 *
 * Pairs are written in transactions, several in flight at once. Two writes to the same key are
 * never in flight together, so the last line for a key wins. Running the import again only writes
 * the same pairs again.
 */

import { createReadStream, fstatSync, ReadStream, statSync } from 'node:fs';
import type { Readable } from 'node:stream';
import type { CommandModule } from 'yargs';
import type { Client } from '../../include/client.ts';
import { ErrorCode, KvorumError } from '../../include/errors.ts';
import { TXN_OPS_MAX } from '../../include/kvstore.ts';
import { formatByteSize } from '../base/byte-size.ts';
import { commandArguments } from './line/arguments.ts';
import { type CommandContext, openInvocation } from './line/context.ts';
import { CommandError, ExitCode, exitCodeOf, rejectArguments } from './line/errors.ts';
import { untilInterrupted } from './line/interrupts.ts';
import { KEYS, Progress, ProgressLine } from './terminal/progress-line.ts';
import type { Terminal } from './terminal/terminal.ts';
import { readFileLines } from './transfer/file-lines.ts';
import { type PairRecord, type RecordLease, readRecord } from './transfer/pair-record.ts';
import { BATCH_BYTES, keyName, WriteBatch } from './transfer/write-batch.ts';

/** Maximum number of transactions in flight. */
const BATCHES_MAX = 8;

/** Maximum line length: enough for the largest request with every byte escaped. */
const LINE_BYTES_MAX = 16 * 1024 * 1024;

/** Number of keys between two progress messages. */
const PROGRESS_KEYS = 100_000;

const USAGE = `$0 import [flags] [file]

Reads the output of \`kvorum export\` from the file, or from stdin if no file is given. Leases \
that do not exist are granted with their original ID and full TTL. After a failure, run the \
import again: it rewrites the same keys. Progress and a summary go to stderr.`;

/** Creates the `kvorum import` command. */
export function importCommand(context: CommandContext): CommandModule {
  return {
    command: 'import',
    describe: 'import keys and values from JSON lines',
    builder: (yargs) =>
      yargs
        .usage(USAGE)
        .example('$0 export --prefix app/ > app.jsonl', '')
        .example('$0 import app.jsonl', ''),
    handler: async (argv) => {
      const [path, ...rest] = commandArguments(argv);
      if (rest.length > 0) rejectArguments('import command needs at most 1 argument');
      const { client } = await openInvocation(context, argv, undefined);
      const input = path === undefined ? context.terminal.input : createReadStream(path);
      if (input === undefined)
        rejectArguments('import command needs a file argument inside kvorum shell');
      await untilInterrupted(context, (signal) => importPairs(context, client, input, signal));
    },
  };
}

/** Returns the size of a file, including one redirected to stdin, or undefined for a pipe. */
function sizeOfFile(input: ReadStream): number | undefined {
  try {
    const isOpen = 'fd' in input && typeof input.fd === 'number';
    const stats = isOpen ? fstatSync(Number(input.fd)) : statSync(input.path);
    return stats.isFile() ? stats.size : undefined;
  } catch {
    return undefined; // reading the file reports the error
  }
}

/** Returns a progress callback: it redraws a line on a TTY and prints periodically otherwise. */
function createProgressReporter(terminal: Terminal, line: ProgressLine, input: Readable) {
  const progress = new Progress(line);
  const file = line.isTty && input instanceof ReadStream ? input : undefined;
  const sizeBytes = file && sizeOfFile(file);
  let nextReportCount = PROGRESS_KEYS;
  return (writtenCount: number): void => {
    if (file !== undefined && sizeBytes !== undefined) {
      progress.show(Math.min(file.bytesRead, sizeBytes), sizeBytes, formatByteSize);
    } else if (line.isTty) {
      progress.show(writtenCount, undefined, KEYS);
    } else if (writtenCount >= nextReportCount) {
      terminal.writeError(`imported ${writtenCount} keys so far\n`);
      nextReportCount += PROGRESS_KEYS;
    }
  };
}

async function importPairs(
  { terminal }: CommandContext,
  client: Client,
  input: Readable,
  signal: AbortSignal,
): Promise<void> {
  const importer = new Importer(client);
  let lineNumber = 0;
  const progressLine = new ProgressLine(terminal);
  const report = createProgressReporter(terminal, progressLine, input);
  try {
    for await (const line of readLines(input)) {
      lineNumber += 1;
      signal.throwIfAborted();
      if (line.trim() === '') continue;
      await importer.add(parseLine(line, lineNumber), lineNumber);
      report(importer.writtenCount);
    }
    await importer.finish();
    report(importer.writtenCount);
  } finally {
    await importer.settle();
    const { writtenCount, batchCount } = importer;
    progressLine.end();
    terminal.writeError(`imported ${writtenCount} keys in ${batchCount} transactions\n`);
  }
}

async function* readLines(input: Readable): AsyncGenerator<string> {
  try {
    yield* readFileLines(input, LINE_BYTES_MAX);
  } catch (error) {
    throw new CommandError(ExitCode.BadFile, error instanceof Error ? error.message : `${error}`);
  }
}

function parseLine(line: string, lineNumber: number): PairRecord {
  try {
    return readRecord(line);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new CommandError(ExitCode.BadInput, `line ${lineNumber}: ${reason}`);
  }
}

/** A transaction in flight. */
type PendingTxn = { readonly keys: ReadonlySet<string>; readonly ended: Promise<void> };

/** Writes pairs in batches, with several transactions in flight. */
class Importer {
  writtenCount = 0;
  batchCount = 0;
  readonly #client: Client;
  readonly #inFlight: Set<PendingTxn> = new Set();
  readonly #leases: Map<bigint, Promise<void>> = new Map();
  #batch: WriteBatch = newBatch();
  /** Lease grants that the current batch must wait for. */
  #granted: Promise<void>[] = [];
  #firstLine = 0;
  #lastLine = 0;
  #failure: unknown;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Adds a pair to the current batch. May reject with the failure of an earlier batch. */
  async add({ key, value, lease }: PairRecord, lineNumber: number): Promise<void> {
    const sizeBytes = key.length + value.length;
    if (!this.#batch.fits([{ key, sizeBytes }])) await this.#send();
    const name = keyName(key);
    while ([...this.#inFlight].some(({ keys }) => keys.has(name))) await this.#awaitOne();
    if (this.#batch.count === 0) this.#firstLine = lineNumber;
    this.#lastLine = lineNumber;
    if (lease !== undefined) this.#granted.push(this.#ensureLease(lease, lineNumber));
    this.#batch.add(key, sizeBytes, { put: key, value, lease: lease?.id ?? 0n });
  }

  /** Sends the last batch and waits for all transactions. */
  async finish(): Promise<void> {
    await this.#send();
    while (this.#inFlight.size > 0) await this.#awaitOne();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Waits for the transactions in flight, ignoring failures. */
  async settle(): Promise<void> {
    await Promise.all([...this.#inFlight].map(({ ended }) => ended));
  }

  async #send(): Promise<void> {
    const batch = this.#batch;
    if (batch.count === 0) return;
    const granted = this.#granted;
    const place = linesText(this.#firstLine, this.#lastLine);
    this.#batch = newBatch();
    this.#granted = [];
    while (this.#inFlight.size >= BATCHES_MAX) await this.#awaitOne();
    const ended = Promise.all(granted)
      .then(() => batch.write(this.#client))
      .then(
        () => {
          this.writtenCount += batch.count;
          this.batchCount += 1;
        },
        (error: unknown) => {
          this.#failure ??= explainFailure(error, place);
        },
      );
    const pending = { keys: batch.keys, ended };
    this.#inFlight.add(pending);
    void ended.then(() => this.#inFlight.delete(pending));
  }

  async #awaitOne(): Promise<void> {
    await Promise.race([...this.#inFlight].map(({ ended }) => ended));
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Grants the lease unless it already exists. */
  #ensureLease({ id, ttlSeconds }: RecordLease, lineNumber: number): Promise<void> {
    let granted = this.#leases.get(id);
    if (granted === undefined) {
      granted = this.#client.grantLease(ttlSeconds, { id }).then(
        () => {},
        (error: unknown) => {
          const alreadyExists =
            error instanceof KvorumError && error.code === ErrorCode.LeaseExists;
          if (!alreadyExists) throw explainFailure(error, linesText(lineNumber, lineNumber));
        },
      );
      granted.catch(() => {}); // reported by the batch that needs the lease
      this.#leases.set(id, granted);
    }
    return granted;
  }
}

function newBatch(): WriteBatch {
  return new WriteBatch({ operationsMax: TXN_OPS_MAX, bytesMax: BATCH_BYTES });
}

function linesText(first: number, last: number): string {
  return first === last ? `line ${first}` : `lines ${first} to ${last}`;
}

function explainFailure(error: unknown, place: string): unknown {
  if (!(error instanceof KvorumError)) return error;
  return new CommandError(exitCodeOf(error), `${place}: ${error.message}`);
}
