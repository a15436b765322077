/**
 * AWS's packages name each other by ranges, and their later minor versions drop Node.js 20. So the
 * npm package bundles the locked versions. npm ignores a shrinkwrap file in a tarball or git URL.
 */

import t from 'tap';
import lock from '../../package-lock.json' with { type: 'json' };

t.test("the npm package bundles every package of AWS's SDK", async (t) => {
  const sdk = Object.entries(lock.packages).filter(([path]) => /@(aws|smithy)/.test(path));
  t.ok(sdk.length > 0);
  t.strictSame(
    sdk.filter(([, entry]) => !('inBundle' in entry)).map(([path]) => path),
    [],
  );
});
