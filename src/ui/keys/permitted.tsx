/** Stands in for a tree that the user may not list, with the keys that the user may read. */

import type { RuleView } from '../../../include/dashboard.ts';
import { fromBase64, readEach } from '../api-client.ts';
import { list } from '../format.ts';
import { showKey } from '../key-text.ts';
import { user } from '../login.ts';
import { usePolled } from '../polled.ts';
import { prefixOf, readRole, readUser, showRange } from '../roles.ts';

const POLL_MS = 5_000;

type PermittedProps = {
  readonly onOpen: (key: Uint8Array) => void;
  readonly onFind: (prefix: Uint8Array) => void;
};

export function Permitted(props: PermittedProps) {
  // If this request fails too, the view beside the tree shows the error.
  const rules = usePolled(POLL_MS, (signal) => readRules(user.value, signal)).value.value;
  if (rules === undefined) return null;
  const grants = rules.filter(({ isDenial }) => !isDenial);
  const denied = rules.filter(({ isDenial }) => isDenial).map(showRange);
  if (grants.length === 0) return <p>Your roles allow you to read no keys.</p>;
  return (
    <>
      <p>You have permission to read:</p>
      <ul>
        {[...new Map(grants.map((rule) => [showRange(rule), rule]))].map(([text, rule]) => (
          <li key={text}>
            <Grant rule={rule} {...props} />
          </li>
        ))}
      </ul>
      {denied.length > 0 && (
        <p class="notice denied">
          You may not read <code>{list([...new Set(denied)])}</code>, and so cannot list a folder
          that includes those keys. Enter a key or a narrower prefix above, or ask an administrator
          to press “Filter ranges” for your role.
        </p>
      )}
    </>
  );
}

/** Renders a prefix or a key as a button. The tree cannot show any other range. */
function Grant({ rule, onOpen, onFind }: PermittedProps & { readonly rule: RuleView }) {
  const prefix = prefixOf(rule);
  if (prefix !== undefined && prefix.length > 0) {
    return (
      <button type="button" class="entry folder" onClick={() => onFind(prefix)}>
        {showKey(prefix)}
      </button>
    );
  }
  if (rule.range_end !== '') return <code class="entry">{showRange(rule)}</code>;
  return (
    <button type="button" class="entry" onClick={() => onOpen(fromBase64(rule.key))}>
      {showRange(rule)}
    </button>
  );
}

/** Reads the rules of a user's roles that concern reads. */
async function readRules(name: string, signal: AbortSignal): Promise<readonly RuleView[]> {
  const { roles } = await readUser(name, signal);
  const found = await readEach(roles, (role) => readRole(role, signal));
  return found.flatMap(({ rules }) => rules).filter(({ permType }) => permType !== 'WRITE');
}
