/**
 * Runs the same commands with etcdctl against etcd and with kvorum against a node, and compares
 * output, exit codes and errors. Skipped unless etcd is installed.
 */

import t from 'tap';
import {
  compareLines,
  inEachFormat,
  type Line,
  line,
} from '../../../support/commands/etcdctl/compare-lines.ts';
import { needs } from '../../../support/requirements.ts';

const saysMore = (text: string, input: string): Line => ({ ...line(text, input), saysMore: true });

const TXN =
  'value("k1") = "v1"\nver("k1") > "0"\n\nput k3 "a b" --prev-kv\nget k --prefix\n' +
  'del zz\nget none\n\nput k4 x\n\n';
const OTHERWISE = 'mod("k1") = "99"\n\nput x y\n\ndel k3 --prev-kv\nget k1 --keys-only\n\n';

const LINES: readonly Line[] = [
  line('put k1 v1'),
  line('put k2 v2'),
  ...inEachFormat('put k2 v2 --prev-kv'),
  ...inEachFormat('get k --prefix'),
  line('get k --prefix -w table'),
  line('get k --prefix --keys-only'),
  line('get k --prefix --print-value-only'),
  line('get k --prefix --limit 1 --order DESCEND'),
  line('get k1 --hex'),
  line('get k1 --rev 2 -w json'),
  line('get k1 --rev 999'),
  ...inEachFormat('txn', TXN),
  ...inEachFormat('txn', OTHERWISE),
  line('txn --hex', '\nget k1\n\n\n'),
  line('txn -i', 'create("k1") > "0"\n\nget k1\n\n\n'),
  line('txn', '\n\n\n'),
  line('txn', '\nput a 1\nput a 2\n\n\n'),
  line('txn', '\nput "" 2\n\n\n'),
  line('txn', '\nget k1 --rev=999\n\n\n'),
  line('txn', '\nput "t\\x6b" "a\\nb"\n\n\n'),
  line('get tk'),
  ...[
    'foo\n',
    'mod(k1) = "0"\n',
    'bogus("k1") = "0"\n',
    'mod("k1") = "x"\n',
    'value("k1")="v"\n',
    'value("k1") = "v1"\n',
    '\nfoo bar\n',
    '\nput\n',
    '\nput a\n',
    '\nput a b --lease zz\n',
    '\nget a --order=x\n',
    '\nget a -w json\n',
    '\n\n',
  ].map((script) => saysMore('txn', script)),
  ...inEachFormat('del k2 --prev-kv'),
  ...inEachFormat('lease grant 100'),
  line('put leased 1 --lease $ID'),
  line('put other 1 --lease $ID'),
  ...inEachFormat('lease timetolive $ID'),
  ...inEachFormat('lease timetolive $ID --keys'),
  ...inEachFormat('lease timetolive 1234'),
  ...inEachFormat('lease keep-alive $ID --once'),
  line('lease keep-alive 1234 --once'),
  line('lease keep-alive 1234'),
  line('lease revoke $ID'),
  line('get leased'),
  line('lease revoke 1234'),
  line('lease grant'),
  line('lease grant x'),
  line('lease grant 99999999999'),
  line('lease revoke zz'),
  line('lease timetolive'),
  line('lease keep-alive'),
  line('lock L -- sh -c exit'),
  line('lock'),
  line('elect'),
  line('elect E'),
  line('elect E x -l'),
  line('watch'),
  line('watch a b --prefix'),
  saysMore('watch -i', 'bogus\n'),
  line('make-mirror'),
  line('compaction 3'),
  line('watch k1 --rev 1'),
  line('get k1 --rev 2'),
];

t.test('output, errors and exit codes match etcdctl', needs('etcd', 'etcdctl'), (t) =>
  compareLines(t, () => LINES),
);
