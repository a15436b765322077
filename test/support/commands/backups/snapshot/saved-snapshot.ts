/** A node with some history, and a snapshot of it. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Test } from 'tap';
import { temporaryDirectory } from '../../../temporary-directory.ts';
import { runCommand } from '../../fake-terminal.ts';
import { startOneNode } from '../../one-node.ts';

/** Starts the node, and runs `snapshot save` with these flags. */
export async function startSaved(t: Test, ...saveFlags: readonly string[]) {
  const node = await startOneNode(t);
  const directory = temporaryDirectory(t);
  for (const value of ['one', 'two']) await node.client.put('a', value);
  await node.client.put('b', 'x'.repeat(600_000));
  await node.client.delete('b');
  const file = join(directory, 'backup');
  const saved = await node.run(['snapshot', 'save', file, ...saveFlags]);
  await writeFile(join(directory, 'nodes.conf'), '4 127.0.0.1 7001\n');
  const restore = (path: string, ...flags: readonly string[]) =>
    runCommand([
      ...['snapshot', 'restore', path, '--id', '4', '--conf', join(directory, 'nodes.conf')],
      ...['--data-dir', join(directory, 'data'), ...flags],
    ]);
  return { node, directory, file, saved, restore };
}
