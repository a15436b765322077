/** Alarms and compaction. */

import { callGateway } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { showBytes, showNumber } from '../format.ts';
import { displayName, type SectionProps } from './cluster.ts';

export function Maintenance({ cluster, isStale }: SectionProps) {
  const { alarms, revision, inUseBytes, leader } = cluster;
  const isKnown = !isStale && leader !== '0';
  return (
    <>
      <h1>Maintenance</h1>
      <div class="cards">
        <section class="card">
          <h2>Alarms</h2>
          {!isKnown && <p class="health warning">The current alarms are unknown.</p>}
          {isKnown && alarms.length === 0 && <p class="health well">No active alarms.</p>}
          <Alarms cluster={cluster} />
        </section>
        <section class="card">
          <h2>Compaction</h2>
          <p>
            The store is at revision {showNumber(revision)} and uses {showBytes(inUseBytes)}.
            Compaction frees the space of old revisions, which can then no longer be read or
            watched.
          </p>
          <ConfirmButton
            isDestructive
            label="Compact"
            effect={`History before revision ${showNumber(revision)} will be discarded.`}
            onConfirm={() => callGateway('kv/compaction', { revision })}
          />
        </section>
      </div>
    </>
  );
}

function Alarms({ cluster: { alarms, members } }: Pick<SectionProps, 'cluster'>) {
  return (
    <>
      {alarms.map(({ memberID, alarm }) => {
        const member = members.find(({ ID }) => ID === memberID);
        const body = { action: 'DEACTIVATE', memberID, alarm };
        return (
          <p key={memberID + alarm} class="row">
            <strong class="trouble">
              {alarm} alarm on {member === undefined ? memberID : displayName(member)}
            </strong>
            {/* The node raises and clears STALLED by itself. */}
            {alarm !== 'STALLED' && (
              <ConfirmButton
                label="Disarm"
                effect="The alarm will be raised again if its cause persists."
                onConfirm={() => callGateway('maintenance/alarm', body)}
              />
            )}
          </p>
        );
      })}
    </>
  );
}
