/** The reference of a member's states, and of what each does with each kind of request. */

import { type RequestKind, STATE_NAMES } from '../../include/node.ts';
import { ERRORS } from '../../include/rpc.ts';
import { Cell, cellOf, REQUEST_KINDS } from '../../src/model/admission-table.ts';
import { STATES } from '../../src/node/standing/member-state.ts';
import { code, page, prose, table } from './markdown.ts';

const CELL_TEXTS: Readonly<Record<Cell, string>> = {
  [Cell.Serve]: 'serve',
  [Cell.HoldForUsers]: '**hold**',
  [Cell.HoldForData]: '**hold**',
  [Cell.Reject]: '**reject**',
  [Cell.RejectIfHeld]: 'serve¹',
};

const INTRODUCTION = `\
A member that does not serve every request is in one of these states. \`kvorum status -w json\`
and the library's \`status()\` report it, except for the short \`installing\`, and the web UI shows
its reason. If several states apply, the member reports the first. Its reason and remedy are more
specific if it knows [what it waits for](../operate/disaster-recovery.md#why-a-member-waits).`;

const RULES = `\
A held request continues when the state ends. If that takes too long, it fails with \`NoLeader\`.
If several states apply, the first one that holds or rejects a request decides. A \`starting\`
member is also \`catching-up\` unless it is \`corrupt\`. A request that is served can still fail.
Writes, leases, \`control\` and linearizable reads need a leader, and a \`corrupt\` member fails a
read instead of returning its keys.`;

const FOOTNOTE = '¹ The member rejects the request if another state would hold it.';

/** Returns the text of member-states.md. */
export function memberStatesPage(): string {
  const states = STATE_NAMES.map((name) => {
    const { reason, remedy, error } = STATES[name];
    return [code(name), sentence(reason), sentence(remedy), code(ERRORS.get(error.code)!.name)];
  });
  const kinds = Object.entries(REQUEST_KINDS) as [RequestKind, string][];
  const cells = kinds.map(([kind]) => [
    kind,
    ...STATE_NAMES.map((name) => CELL_TEXTS[cellOf(name, kind)]),
  ]);
  const source = '`src/model/admission-table.ts` and `src/node/standing/member-state.ts`';
  return page('Member states', source, [
    INTRODUCTION,
    table(['State', 'Reason', 'Remedy', 'Error'], states),
    '## What each state serves',
    table(['Kind of request', ...STATE_NAMES.map(code)], cells),
    FOOTNOTE,
    RULES,
    '## Kinds of request',
    table(['Kind', 'Requests'], kinds),
  ]);
}

function sentence(text: string): string {
  return prose(`${text[0]!.toUpperCase()}${text.slice(1)}.`);
}
