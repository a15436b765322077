/** Fixed sequences that run before the random ones: specific rules and regressions. */

import type { V2Sequence } from './steps.ts';

/** The fixed sequences, by name. */
export const FIXED: Readonly<Record<string, V2Sequence>> = {
  'a key is created, replaced, compared and deleted': [
    { method: 'PUT', path: '/a', form: 'value=one' },
    { method: 'PUT', path: '/a', form: 'value=two' },
    { method: 'PUT', path: '/a', query: 'prevValue=one', form: 'value=three' },
    { method: 'PUT', path: '/a', query: 'prevIndex=$2', form: 'value=three' },
    { method: 'DELETE', path: '/a', query: 'prevValue=one' },
    { method: 'DELETE', path: '/a' },
    { method: 'GET', path: '/a' },
  ],
  'a watch is notified of a key that a refresh creates': [
    { watch: '/b/x', isRecursive: false, isStream: false, waitIndex: 1 },
    { method: 'PUT', path: '/b/x', query: 'refresh=true&ttl=1000&prevExist=false' },
  ],
};
