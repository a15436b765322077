import t from 'tap';
import { skipFileWithout } from '../../../support/requirements.ts';
import { runBench } from '../../../support/run-bench.ts';

skipFileWithout('go');

t.test("Kubernetes' traffic gives a rate and a count of dropped functions", async (t) => {
  const flags = ['--only=go-client,deopts', '--rows=kubernetes'];
  const { code, output, errorOutput } = await runBench(t, flags);
  t.equal(code, 0, errorOutput);
  t.match(output, /^Kubernetes' traffic, 100 nodes, per second +[1-9][\d,]*$/m);
  t.notMatch(output, 'Go puts');
  t.match(output, /^drops per minute, the leader +[\d,]+$/m);
});
