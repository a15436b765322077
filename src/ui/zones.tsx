/** The members' zones and leader priorities, and the round-trip times between them. */

import type { ClusterView, MemberView } from '../../include/dashboard.ts';
import { showSeconds } from './format.ts';
import { HeadedTable } from './headed-table.tsx';
import { memberName } from './member-names.ts';

/** Renders the section, unless no member has a zone or a priority. */
export function Zones({ view: { members, zoneWarnings } }: { view: ClusterView }) {
  if (zoneWarnings === undefined) return null;
  const peers = members.map((member) => `To ${memberName(member)}`);
  return (
    <section aria-label="Zones">
      <h2>Zones and round-trip times</h2>
      {zoneWarnings.map((warning) => (
        <p key={warning} class="health warning">
          {warning}
        </p>
      ))}
      <HeadedTable heads={['Member', 'Zone', 'Leader priority', ...peers]}>
        {members.map((member) => (
          <tr key={member.address}>
            <th scope="row">{memberName(member)}</th>
            <td>{member.zone || '–'}</td>
            <td>{member.leaderPriority ?? '–'}</td>
            {members.map((peer) => (
              <td key={peer.address}>{peer === member ? '' : showRoundTrip(member, peer)}</td>
            ))}
          </tr>
        ))}
      </HeadedTable>
    </section>
  );
}

function showRoundTrip({ roundTripMs }: MemberView, { id }: MemberView): string {
  const ms = id === undefined ? id : roundTripMs?.[id];
  return ms === undefined ? '–' : showSeconds(ms / 1_000);
}
