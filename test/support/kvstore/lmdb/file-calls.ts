/** Test helper: intercepts the calls of node:fs/promises that change files. */

import type { FileHandle } from 'node:fs/promises';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { relative } from 'node:path';

const FUNCTIONS = ['mkdir', 'open', 'rename', 'rm'] as const;
const METHODS = ['read', 'write', 'sync', 'datasync', 'truncate'] as const;

type AnyFunction = (...args: unknown[]) => Promise<unknown>;

/**
 * Calls `onCall` before each call on a path in `directory`, with a text such as `sync store`. If it
 * throws, the call fails instead of running.
 *
 * @returns a function that ends the interception
 */
export function interceptFileCalls(directory: string, onCall: (call: string) => void): () => void {
  const originals = { ...fs };
  let isActive = true;
  const notify = (name: string, path: unknown): void => {
    const inside = relative(directory, String(path));
    if (isActive && !inside.startsWith('..')) onCall(`${name} ${inside}`);
  };
  const interceptMethods = (file: FileHandle, path: unknown): void => {
    for (const name of METHODS) {
      const original = file[name].bind(file) as AnyFunction;
      Reflect.set(file, name, async (...args: unknown[]) => {
        notify(name, path);
        return original(...args);
      });
    }
  };
  for (const name of FUNCTIONS) {
    Reflect.set(fs, name, async (...args: unknown[]) => {
      notify(name, args[0]);
      const result = await (originals[name] as AnyFunction)(...args);
      if (name === 'open') interceptMethods(result as FileHandle, args[0]);
      return result;
    });
  }
  syncBuiltinESMExports();
  return () => {
    isActive = false;
    for (const name of FUNCTIONS) Reflect.set(fs, name, originals[name]);
    syncBuiltinESMExports();
  };
}
