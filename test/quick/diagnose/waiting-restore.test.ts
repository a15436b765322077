/** An automatic restore that awaits its members never comes before a survivor. */

import t from 'tap';
import { diagnose } from '../../../src/diagnose/advice.ts';
import { BLANK_SOURCE, type Caller, type Source } from '../../../src/diagnose/facts.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../../src/node/peers/roster.ts';

const conf = parseNodesConf('', '0 host-0 7001\n1 host-1 7001\n2 host-2 7001');
const flags = { paths: [], clientFlags: [], backupFlags: [] };
const caller: Caller = { conf, ...flags, scheme: 'http', asideName: 'aside' };

const survivor: Source = {
  ...BLANK_SOURCE,
  kind: 'directory',
  location: '/data',
  clusterId: '00000000000000c1',
  history: '00000000000a',
  nodeId: 2,
  configuration: firstConfiguration(conf.nodes),
  lastIndex: 20,
  commitIndex: 20,
  hasData: true,
};

const wait = { kind: 'members', reason: 'it awaits node 2', remedy: 'start it' };
const restored = [0, 1].map(
  (nodeId): Source => ({
    ...survivor,
    kind: 'member',
    location: `host-${nodeId}:7001`,
    clusterId: '00000000000000c2',
    bornId: survivor.clusterId,
    history: '',
    ancestors: [{ history: survivor.history, index: 10 }],
    nodeId,
    lastIndex: 10,
    commitIndex: 10,
    isInUse: true,
    running: { role: 'follower', leader: undefined, version: '', alarms: [], wait },
  }),
);

t.test('the survivor is forced, and the restore is no rival', async (t) => {
  const { histories, advice } = diagnose({
    caller,
    sources: [...restored, survivor],
    unreadable: [],
  });
  t.match(histories, [{ id: survivor.history }]);
  t.equal(histories.length, 1);
  t.match(advice.options[0], { action: 'force', title: /member 2/ });
});

t.test('without other data, the advice is that of the waiting members', async (t) => {
  const { advice } = diagnose({ caller, sources: restored, unreadable: [] });
  t.match(advice.options[0]?.steps[0]?.text, wait.remedy);
});

t.test('a restore that is ahead of the survivor keeps its rank', async (t) => {
  const sources = [...restored, { ...survivor, lastIndex: 5, commitIndex: 5 }];
  t.match(diagnose({ caller, sources, unreadable: [] }).histories[0], { id: '', name: 'A' });
});

t.test('a stopped restore that has never led gives way only to later data', async (t) => {
  const stopped: Source = {
    ...restored[0]!,
    kind: 'directory',
    isInUse: false,
    running: undefined,
    isAutoRestored: true,
  };
  const countHistories = (...sources: Source[]): number =>
    diagnose({ caller, sources, unreadable: [] }).histories.length;
  const { advice } = diagnose({ caller, sources: [stopped, survivor], unreadable: [] });
  t.match(
    advice.options.filter(({ action }) => action !== 'inspect'),
    [{ action: 'force', title: /from member 2/ }],
  );
  t.equal(countHistories(stopped, survivor), 1);
  t.equal(countHistories(stopped, { ...survivor, lastIndex: 10, commitIndex: 10 }), 2);
  t.equal(countHistories({ ...stopped, isAutoRestored: false }, survivor), 2, 'a manual restore');
  const led = { ...stopped, nodeId: 1, history: '00000000000b', lastIndex: 12 };
  const { histories } = diagnose({ caller, sources: [stopped, led, survivor], unreadable: [] });
  t.equal(histories[0]?.sources.length, 2, 'another of its members has had a leader');
});
