/** No request makes a member with a large state do unbounded work in one event-loop iteration. */

import t from 'tap';
import { ROOT } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType, type Request } from '../../../../include/rpc.ts';
import type { Case } from '../../../support/node/member/stall-cases.ts';
import { largestStep } from '../../../support/node/member/work-meter.ts';

// The server's source must be loaded after the meter.
const { REQUEST_TYPES, REQUESTS } = await import('../../../../src/rpc/codecs/request-table.ts');
const { CASES, STEP_WORK_MAX } = await import('../../../support/node/member/stall-cases.ts');
const { LargeMember, USER } = await import('../../../support/node/member/large-member.ts');

const nameOf = (type: number) => Object.entries(FrameType).find(([, each]) => each === type)![0];

t.test('every row of the request table has a case', async (t) => {
  const covered = CASES.filter(([, cases]) => Object.keys(cases).length > 0).map(([type]) => type);
  t.strictSame(REQUEST_TYPES.filter((type) => !covered.includes(type)).map(nameOf), []);
});

t.test('every request is served in bounded steps', async (t) => {
  const large = await LargeMember.start(t);
  const unbounded = await largestStep(async () => large.member.store.visitLeases(() => {}));
  t.ok(unbounded.work > STEP_WORK_MAX, 'a scan of all leases in one step is caught');

  for (const [type, cases] of CASES) {
    for (const [name, each] of Object.entries<Case>(cases)) {
      const { body, isDenied = REQUESTS[type].permission === 'root' } = each;
      const { workMax = STEP_WORK_MAX } = each;
      for (const user of [USER, ROOT]) {
        const what = `${nameOf(type)}, ${name}, as ${user}`;
        const caller = await large.connect(user);
        const request = { type, body: await body(large) } as Request;
        await large.settle();
        const step = await largestStep(async () => {
          const [code] = await caller.send([request]);
          t.equal(code, isDenied && user === USER ? ErrorCode.PermissionDenied : 0, what);
          await large.settle();
        });
        t.ok(step.work <= workMax, `${what}: no step exceeds ${workMax}`, step);
        await caller.close();
      }
    }
  }
});
