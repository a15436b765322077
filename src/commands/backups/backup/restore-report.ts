/** Prints what `backup restore-prefix` does to each key, and decides whether it has succeeded. */

import { goQuote } from '../../../base/go-quote.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import type { Outcome } from './guarded-writes.ts';
import type { Scope } from './prefix-differences.ts';

/** How each outcome is printed. A key is `gone` if it is missing when the keys are read back. */
const SIGNS = {
  create: '+',
  update: '~',
  delete: '-',
  skip: '!',
  changed: '?',
  gone: 'x',
} as const;

/** Keys that a warning or an error names. */
const NAMED_KEYS_MAX = 3;

/** Counts keys, and keeps the names of the first ones. */
class Tally {
  count = 0;
  readonly #names: string[] = [];

  add(key: Buffer): void {
    this.count += 1;
    if (this.count <= NAMED_KEYS_MAX) this.#names.push(goQuote(key));
  }

  toString(): string {
    const names = this.count > NAMED_KEYS_MAX ? [...this.#names, '...'] : this.#names;
    return `${this.count} ${this.count === 1 ? 'key' : 'keys'} (${names.join(', ')})`;
  }
}

/** The output of one restore. */
export class RestoreReport {
  readonly #terminal: Terminal;
  readonly #scope: Pick<Scope, 'key' | 'prefix'>;
  /** The prefix ends within a name, as `/alpha` does, and not with a separator. */
  readonly #endsInName: boolean;
  /** Keys that the backup lacks, and that stay. */
  readonly #kept: Tally = new Tally();
  /** Keys that continue the prefix's last name, as `/alpha2/a` does. */
  readonly #neighbours: Tally = new Tally();
  readonly #outcomes: Readonly<Record<keyof typeof SIGNS, Tally>> = {
    create: new Tally(),
    update: new Tally(),
    delete: new Tally(),
    skip: new Tally(),
    changed: new Tally(),
    gone: new Tally(),
  };

  constructor(terminal: Terminal, scope: Pick<Scope, 'key' | 'prefix'>) {
    this.#terminal = terminal;
    this.#scope = scope;
    this.#endsInName = /[\p{L}\p{M}\p{N}]$/u.test(scope.key.toString());
  }

  /** Whether a key has been created, updated or deleted. */
  get hasWrites(): boolean {
    const { create, update, delete: deleted } = this.#outcomes;
    return create.count + update.count + deleted.count > 0;
  }

  /** Notes a key that differs, before anything is written. */
  addCompared(key: Buffer, isKept: boolean): void {
    const { length } = this.#scope.key;
    if (isKept) this.#kept.add(key);
    if (this.#endsInName && key.length > length && key[length] !== '/'.charCodeAt(0)) {
      this.#neighbours.add(key);
    }
  }

  /** Warns if the prefix reaches further than the user may have meant. */
  warn(): void {
    if (this.#neighbours.count === 0) return;
    const { key } = this.#scope;
    const folder = goQuote(Buffer.concat([key, Buffer.from('/')]));
    this.#terminal.writeError(
      `Warning: the prefix ${goQuote(key)} also covers ${this.#neighbours} outside ${folder}; ` +
        `to leave such keys alone, use --prefix ${folder} or --exact-key\n`,
    );
  }

  /** Prints and counts what has happened to a key. */
  add(outcome: Outcome | 'gone', key: Buffer): void {
    this.#outcomes[outcome].add(key);
    this.#terminal.write(`${SIGNS[outcome]} ${goQuote(key)}\n`);
  }

  /** Prints the totals. @throws CommandError if the restore is incomplete */
  finish(title: string): void {
    const { create, update, delete: deleted, skip } = this.#outcomes;
    const done = `${create.count} created, ${update.count} updated, ${deleted.count} deleted`;
    const skipped = skip.count > 0 ? `, ${skip.count} skipped as their lease has ended` : '';
    this.#terminal.write(`${title}: ${done}${skipped}\n`);
    if (this.#scope.prefix && this.#kept.count > 0) {
      this.#terminal.writeError(
        `Warning: left ${this.#kept} that the backup lacks; to delete such keys, check that ` +
          'this is the right backup, and add --delete-extra\n',
      );
    }
    const problems = [...this.#problems()];
    if (problems.length > 0) throw new CommandError(ExitCode.Error, problems.join('\n'));
  }

  *#problems(): Generator<string> {
    const { skip, changed, gone } = this.#outcomes;
    if (changed.count > 0) {
      yield `skipped ${changed} that another client changed during the restore: stop that ` +
        'client and run the command again, or leave its keys out with --exclude or --only-missing';
    }
    if (gone.count > 0) {
      yield `another client has deleted ${gone} of the backup again. If they should have stayed, ` +
        "stop that client, such as Kubernetes' controller manager, and run the command again " +
        "with a prefix that includes the keys' owners";
    }
    if (this.#scope.prefix) return;
    const failure = `${goQuote(this.#scope.key)} is not restored, because`;
    if (skip.count > 0) {
      yield `${failure} its lease has ended: read it with kvorum get --backup, and put it again`;
    }
    if (this.#kept.count > 0) {
      yield `${failure} the backup lacks it: choose another backup, or delete the key with ` +
        '--delete-extra';
    }
  }
}
