/** A backup target in memory or on S3 (targets.ts), with the faults that a test switches on. */

import { BackupError } from '../../../include/backup.ts';
import { type Listed, missingFile, type Target } from '../../../src/backup/target/target.ts';

const TARGET_URL = 'memory';

// targets.ts starts the test runner, which the simulator's command line must not load.
const targets = process.env.S3 === undefined ? undefined : await import('./targets.ts');
const bucket = targets?.IS_S3 ? await targets.openUrl('s3://backups') : undefined;
let targetCount = 0;

/** The files that several processes share. */
export class MemoryFiles {
  readonly files: Map<string, Buffer> = new Map();
  readonly #prefix = `${++targetCount}/`;
  /** Returns whether a server's request fails. */
  fails: (method: string, name: string) => boolean = () => false;
  /** Returns whether a server's listing omits a folder's files, like a stale cache. */
  hides: (folder: string) => boolean = () => false;

  /** Returns the names that contain a text, in order. */
  names(part: string): string[] {
    return [...this.files.keys()].filter((name) => name.includes(part)).sort();
  }

  /** Opens the target. Faults affect only a server, whose requests each wait for `gate`. */
  open(gate?: () => Promise<void>): Target {
    const { files } = this;
    const prefix = this.#prefix;
    const request = async <T>(
      method: string,
      name: string,
      run: () => T | Promise<T>,
    ): Promise<T> => {
      await gate?.();
      if (gate && this.fails(method, name)) throw new BackupError(`cannot ${method} ${name}`);
      return run();
    };
    return {
      url: TARGET_URL,
      put: (name, body) =>
        request('put', name, async () => {
          files.set(name, body.read(0, body.sizeBytes));
          await bucket?.put(prefix + name, body);
        }),
      async *get(name) {
        const bytes = await request('get', name, () => files.get(name));
        if (bucket !== undefined) return yield* bucket.get(prefix + name);
        if (bytes === undefined) throw missingFile(TARGET_URL, name);
        yield bytes;
      },
      has: (name, min = 0) =>
        request(
          'has',
          name,
          () => bucket?.has(prefix + name, min) ?? (files.get(name)?.length ?? -1) >= min,
        ),
      list: (folder, after = '') =>
        request('list', folder, () =>
          gate && this.hides(folder)
            ? []
            : (bucket?.list(prefix + folder, after) ?? this.#list(folder, after)),
        ),
      remove: (name) =>
        request('remove', name, async () => {
          files.delete(name);
          await bucket?.remove(prefix + name);
        }),
      close: () => {},
    };
  }

  #list(folder: string, after: string): Listed[] {
    const sizes = new Map<string, number>();
    for (const [name, { length }] of this.files) {
      if (name.startsWith(folder)) sizes.set(name.slice(folder.length).split('/')[0]!, length);
    }
    return [...sizes].flatMap(([name, sizeBytes]) => (name > after ? { name, sizeBytes } : []));
  }
}
