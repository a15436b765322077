/** Fixed sequences that run before the random ones: regressions that those found. */

import type { Json } from '../etcd-json.ts';
import type { AuthStep } from './side.ts';

const [B, E] = ['Yg==', 'ZQ=='];

const ask = (path: string, body: Json): AuthStep => ({ path: `/v3/auth/role/${path}`, body });
const grant = (permType: string, range_end: string): AuthStep =>
  ask('grant', { name: 'one', perm: { permType, key: B, range_end } });

/** The fixed sequences, by name. */
export const FIXED: Readonly<Record<string, readonly AuthStep[]>> = {
  'permissions with the same start key are listed in grant order': [
    ask('add', { name: 'one' }),
    grant('WRITE', E),
    grant('READ', ''),
    ask('get', { role: 'one' }),
    grant('READWRITE', E),
    ask('get', { role: 'one' }),
    ask('revoke', { role: 'one', key: B, range_end: E }),
    grant('WRITE', E),
    ask('get', { role: 'one' }),
  ],
};
