/** Preloaded into the program: appends each variable that it reads to the file VARIABLES_LOG. */

import { appendFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const path = process.env.VARIABLES_LOG!;
if (isMainThread) {
  process.env = new Proxy(process.env, {
    get(variables, name) {
      if (typeof name === 'string') appendFileSync(path, `${name}\n`);
      return Reflect.get(variables, name);
    },
  });
}
