/** Finding the parent folder of a key. */

import t from 'tap';
import { readKey, showKey } from '../../../../src/ui/key-text.ts';
import { parentOf } from '../../../../src/ui/keys/folder.ts';

const cases: readonly (readonly [path: string, found: string, parent: string])[] = [
  ['a', '', ''],
  ['/', '', ''],
  ['a/b', '', 'a/'],
  ['a/b/', '', 'a/'],
  ['/registry/pods/x', '', '/registry/pods/'],
  ['services/', 'serv', 'serv'],
  ['services/web', 'serv', 'services/'],
  ['serv', 'serv', ''],
  ['other/x', 'serv', 'other/'],
];
for (const [path, found, parent] of cases) {
  t.test(`the parent of ${path} with search prefix "${found}" is "${parent}"`, async (t) => {
    t.equal(showKey(parentOf(readKey(path), readKey(found))), parent);
  });
}
