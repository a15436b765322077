/** CRC-32C, which etcd uses for its WAL and snapshot hash. kvorum's own formats use CRC-32. */

import zlib from 'node:zlib';

/** Returns the CRC-32C of the bytes, continuing from an earlier one. `@types/node` lacks it. */
export const { crc32c } = zlib as typeof zlib & { readonly crc32c: typeof zlib.crc32 };
