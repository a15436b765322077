/** Rewrites the node's errors, which are worded as in etcd, for the user of the web UI. */

import { FIELD_LABELS, type FieldName } from './field-labels.ts';

/** Matches the errors after which a change may have been committed. */
const UNKNOWN_RESULT = /^(request timed out|leader changed|cannot reach the node)/;

/** Matches the parameter with which an error about its value starts. */
const FIELD = new RegExp(`^(${Object.keys(FIELD_LABELS).join('|')})(?= must | ")`);

/** Matches advice for a program that uses the client library. */
const LIBRARY_ADVICE = / \([^()]* in the library\)/;

const DENIED = 'Permission denied: your roles do not allow this.';

const TEXTS: readonly (readonly [reason: RegExp, text: string])[] = [
  [
    /^invalid auth management/,
    'While authentication is enabled, the user root must exist and keep the role root.',
  ],
  [/^authentication failed/, 'The user name or the password is wrong.'],
  [/^permission denied$/, DENIED],
  [/^user name already exists/, 'A user with this name already exists.'],
  [/^role name already exists/, 'A role with this name already exists.'],
  [/^user name not found/, 'This user no longer exists.'],
  [/^role name not found/, 'This role no longer exists.'],
  [/^requested lease not found/, 'This lease has already expired or been revoked.'],
  [/^Compare failed$/, 'Conflict: another client wrote the key.'],
  [/^key is not provided/, 'Enter a key.'],
  [/^request is too large/, 'The request is too large: it exceeds --max-request-bytes.'],
  [/^required revision has been compacted/, 'This revision has already been compacted.'],
  [
    /^database space exceeded/,
    'The store is full. The overview shows whether to compact it or to delete keys.',
  ],
  [/^no leader/, 'The cluster has no leader. Try again once a majority of its members is up.'],
  [/^request timed out/, 'The cluster did not respond in time.'],
  [/^leader changed/, 'The leader changed during the request.'],
  [/^Peer URLs already exists/, 'Another member already has this address.'],
  [/^bad leader transferee/, 'This member cannot become the leader.'],
  [
    /^(unhealthy cluster|re-configuration failed)/,
    'Too few voters are up for this change. Restart or remove those that are down first.',
  ],
  [/^can only promote a learner member which/, 'The learner has not caught up yet.'],
];

/** Returns true if a message reports that the user lacks a permission. */
export function isDenied(message: string): boolean {
  return message.startsWith(DENIED);
}

/** Returns an error of the node as a sentence. */
export function describeError(reason: string, isChange: boolean): string {
  const bare = reason
    .trim()
    .replace(/^((etcdserver|mvcc|auth|kvorum): )+/, '')
    .replace(FIELD, (name) => FIELD_LABELS[name as FieldName])
    .replace(LIBRARY_ADVICE, '');
  const known = TEXTS.find(([pattern]) => pattern.test(bare));
  const text = known?.[1] ?? `${bare.charAt(0).toUpperCase()}${bare.slice(1).replace(/\.?$/, '.')}`;
  return isChange && UNKNOWN_RESULT.test(bare) ? `${text} The change may still take effect.` : text;
}
