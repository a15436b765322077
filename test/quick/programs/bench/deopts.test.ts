import t from 'tap';
import { droppedFunctions } from '../../../programs/bench/deopts.ts';
import { Child } from '../../../support/child.ts';

/** Optimises a function for a shape, and then lets the shape be collected. */
const DROP = `
  function canary(object) { return object.x; }
  %PrepareFunctionForOptimization(canary);
  (() => {
    const object = { ['a' + Math.random()]: 1, x: 1 };
    canary(object);
    canary(object);
    %OptimizeFunctionOnNextCall(canary);
    canary(object);
  })();
  for (let count = 0; count < 5; count += 1) gc();
`;

t.test("V8's trace names a function that a worker thread drops", async (t) => {
  const script = `v8.setFlagsFromString('--trace-deopt');
    new worker_threads.Worker(${JSON.stringify(DROP)}, { eval: true });`;
  const command = [process.execPath, '--allow-natives-syntax', '--expose-gc', '-e', script];
  const { output } = await new Child(command, { environment: { NODE_V8_COVERAGE: '' } }).outcome();
  t.ok(droppedFunctions(output).includes('canary'), output);
});

t.test('only drops for cleared objects count', async (t) => {
  const line = (name, reason) =>
    `[marking dependent code 0x1 <Code MAGLEV> (0x2 <SharedFunctionInfo${name}>) (opt id 0) ` +
    `for deoptimization, reason: ${reason}]\n`;
  const cleared = 'embedded weak objects cleared';
  const trace = line(' a', 'dependent map changed') + line(' b', cleared) + line('', cleared);
  t.strictSame(droppedFunctions(trace), ['b', '(anonymous)']);
});
