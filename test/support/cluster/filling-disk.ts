/**
 * Runs kvorum beside a runaway writer. After start-up, it fills the disk at FILLED_DISK just
 * before each step that creates a file there, once per step and name. For a while it then takes
 * everything that is freed. FILLS says whether it takes the `blocks` or the `inodes`.
 */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join, relative, resolve } from 'node:path';
import { Member } from '../../../src/node/member/member.ts';

const { FILLED_DISK: disk, FILLS } = process.env;
const FULL_MS = 300;
const CHUNK = Buffer.alloc(1024 * 1024);

const runaway = join(disk, 'runaway');
const seen = new Set();
let isArmed = false;
let isFull = false;

function fill() {
  try {
    fs.mkdirSync(runaway, { recursive: true });
    for (;;) {
      if (FILLS === 'blocks') fs.appendFileSync(join(runaway, 'log'), CHUNK);
      else fs.writeFileSync(join(runaway, crypto.randomUUID()), '');
    }
  } catch (error) {
    if (error.code !== 'ENOSPC') throw error;
  }
}

function before(call, path, flags) {
  const name = relative(disk, resolve(String(path)))
    .replace(/^wal\/[^.]*/, 'wal/*')
    .replace(/kvorum-[-\da-f]{36}$/, 'kvorum-*');
  if (!isArmed || name.startsWith('..') || name.startsWith('runaway')) return;
  const creates = typeof flags === 'number' ? flags & fs.constants.O_CREAT : /[wa]/.test(flags);
  const step = `${call} ${name}`;
  if (!isFull && !seen.has(step) && (creates || !call.startsWith('open'))) {
    seen.add(step);
    console.log(JSON.stringify({ event: 'disk filled', step }));
    isFull = true;
    setTimeout(() => {
      isFull = false;
      fs.rmSync(runaway, { recursive: true, force: true });
    }, FULL_MS);
  }
  if (isFull) fill();
}

// `access` is the last call before LMDB opens a file, which it does in native code.
for (const base of ['open', 'mkdir', 'rename', 'writeFile', 'access']) {
  for (const [owner, call] of [
    [fs, base],
    [fs, `${base}Sync`],
    [fs.promises, base],
  ]) {
    const original = owner[call];
    owner[call] = (...args) => {
      before(call, ...args);
      return original(...args);
    };
  }
}
syncBuiltinESMExports();
const { start } = Member.prototype;
Member.prototype.start = function () {
  isArmed = true;
  start.call(this);
};

await import('./small-segments.ts');
