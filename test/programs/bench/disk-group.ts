/** Counts a process's disk writes and limits its reads and writes, with cgroups v1 or v2. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import { createCgroups, removeCgroup } from '../../support/kube-node/cgroups.ts';

const LIMIT_V1 = 'blkio.throttle.write_iops_device';
const READ_LIMIT_V1 = 'blkio.throttle.read_iops_device';

/** Version 1 counts only on a device that has a limit. */
const UNLIMITED_IOPS = 1_000_000;

export class DiskGroup {
  readonly #paths: readonly string[];
  readonly #path: string;
  readonly #device: string;
  readonly #isVersion1: boolean;

  /**
   * @param directory is on the disk that the process writes to
   * @param paths the process's groups, if it has some: in version 2, it can be in only one
   */
  constructor(pid: number, directory: string, paths?: readonly string[]) {
    this.#device = diskOf(directory);
    this.#paths = paths ?? createCgroups(`kvorum-bench-${pid}`).map(({ path }) => path);
    const having = (file) => this.#paths.find((path) => fs.existsSync(join(path, file)));
    this.#isVersion1 = having(LIMIT_V1) !== undefined;
    this.#path = having(LIMIT_V1) ?? having('io.max');
    if (this.#path === undefined) {
      if (paths === undefined) for (const path of this.#paths) fs.rmdirSync(path);
      throw new Error('this part needs the io or blkio controller of cgroups');
    }
    this.limitWrites(UNLIMITED_IOPS);
    fs.writeFileSync(join(this.#path, 'cgroup.procs'), String(pid));
  }

  limitWrites(iops: number): void {
    this.#limit(LIMIT_V1, 'wiops', iops);
  }

  limitReads(iops: number): void {
    this.#limit(READ_LIMIT_V1, 'riops', iops);
  }

  #limit(fileV1: string, fieldV2: string, iops: number): void {
    const [file, value] = this.#isVersion1 ? [fileV1, iops] : ['io.max', `${fieldV2}=${iops}`];
    fs.writeFileSync(join(this.#path, file), `${this.#device} ${value}`);
  }

  /** Returns what the process has submitted to the disk, without the file system's journal. */
  written(): { bytes: number; count: number } {
    const read = (fileV1, fieldV2) => {
      const [file, field] = this.#isVersion1 ? [fileV1, 'Write '] : ['io.stat', fieldV2];
      const text = fs.readFileSync(join(this.#path, file), 'utf8');
      return Number(new RegExp(`^${this.#device} .*${field}(\\d+)`, 'm').exec(text)?.[1] ?? 0);
    };
    return {
      bytes: read('blkio.throttle.io_service_bytes', 'wbytes='),
      count: read('blkio.throttle.io_serviced', 'wios='),
    };
  }

  /** Removes the group, once the process has exited. */
  async remove(): Promise<void> {
    for (const path of this.#paths) await removeCgroup(path);
  }
}

/** Returns the numbers of a directory's whole disk, because a partition cannot be limited. */
function diskOf(directory: string): string {
  const { dev } = fs.statSync(directory);
  const path = `/sys/dev/block/${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`;
  if (!fs.existsSync(path)) throw new Error(`${directory} is not on a block device: pass --dir`);
  const file = fs.existsSync(`${path}/partition`) ? `${path}/../dev` : `${path}/dev`;
  return fs.readFileSync(file, 'utf8').trim();
}
