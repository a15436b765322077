/** Alarms, compaction and defragmentation. */

import type { MemberView } from '../../../include/dashboard.ts';
import { callGateway, sendPut } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { showBytes, showNumber } from '../format.ts';
import { memberName } from '../member-names.ts';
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
            result="The history was compacted."
            onConfirm={() => callGateway('kv/compaction', { revision })}
          />
        </section>
      </div>
      <h2>Defragmentation</h2>
      <p>Defragmentation returns the free space in a member's store file to the file system.</p>
      <ul class="rows">
        {cluster.view.members.map((member) => (
          <StoreFile key={member.address} member={member} />
        ))}
      </ul>
    </>
  );
}

function StoreFile({ member }: { member: MemberView }) {
  const { address, fileBytes, inUseBytes = 0 } = member;
  const inUse = showBytes(inUseBytes);
  return (
    <li>
      <strong class="cell">{memberName(member)}</strong>
      {fileBytes === undefined ? (
        <span class="quiet">The file's size is unknown, because the member does not respond.</span>
      ) : (
        <>
          <span>
            The file has {showBytes(fileBytes)}, of which {inUse} are in use.
          </span>
          <span class="steps">
            <ConfirmButton
              label="Defragment"
              effect={`The member keeps serving, and needs ${inUse} of free disk space meanwhile.`}
              result="The store was defragmented."
              onConfirm={() => sendPut(`defragment?${new URLSearchParams({ at: address })}`)}
            />
          </span>
        </>
      )}
    </li>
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
