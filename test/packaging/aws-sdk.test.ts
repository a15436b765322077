/** AWS's packages name each other by ranges, and their later minor versions drop Node.js 20. */

import t from 'tap';
import manifest from '../../package.json' with { type: 'json' };
import lock from '../../package-lock.json' with { type: 'json' };

t.test("package.json pins every package of AWS's SDK", async (t) => {
  const isSdk = ([name]: readonly string[]): boolean => /@(aws|aws-sdk|smithy)\/[^/]+$/.test(name!);
  const locked = Object.entries(lock.packages).map(([path, { version }]) => [
    path.replace('node_modules/', ''),
    version,
  ]);
  t.strictSame(Object.entries(manifest.dependencies).filter(isSdk), locked.filter(isSdk));
});
