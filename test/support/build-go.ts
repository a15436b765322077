/** Builds Go programs, with Debian's golang-go and golang-etcd-server-dev. */

import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';

/** Where Debian installs the sources of Go libraries. */
const GOPATH = process.env.GOPATH ?? '/usr/share/gocode';

/** Builds the program in a folder, which may use etcd's Go client. */
export async function buildGo(folder: string, program: string): Promise<void> {
  const env = { ...process.env, GO111MODULE: 'off', GOPATH };
  await promisify(execFile)('go', ['build', '-o', resolve(program), '.'], { cwd: folder, env });
}
