/** The animated ring of members and messages. */

import type { LabMessage } from '../../../include/laboratory.ts';
import { type Flight, Ring } from '../cluster-drawing.tsx';
import type { Player } from './player.ts';

/** Matches if the user prefers reduced motion. */
export const reducedMotion: MediaQueryList = matchMedia('(prefers-reduced-motion: reduce)');

export function MovingRing({ player }: { player: Player }) {
  const moment = player.shown.value;
  if (moment === undefined) return null;
  const { members, messages, cut, frozen } = moment;
  const atMs = player.atMs.value;
  const { isScene } = player;
  const toggleLink = (one: number, other: number): void => {
    const isCut = cut.some(([low, high]) => low === one && high === other);
    void player.injectFault({ do: isCut ? 'mend' : 'cut', between: [one, other] });
  };
  const choose = (id: number): void => {
    player.chosen.value = id;
  };
  return (
    <Ring
      members={members}
      cut={cut}
      frozen={frozen}
      flights={messages.map((message) => flightOf(message, atMs))}
      chosen={isScene ? undefined : player.chosen.value}
      {...(isScene ? {} : { onMember: choose, onLink: toggleLink })}
    />
  );
}

/** Returns a message's position, which is fixed halfway with reduced motion. */
function flightOf(message: LabMessage, atMs: number): Flight {
  const { id, sentMs, arrivesMs } = message;
  const share = (atMs - sentMs) / Math.max(1, arrivesMs - sentMs);
  const progress = reducedMotion.matches ? 0.5 : Math.min(1, Math.max(0, share));
  return { ...message, key: String(id), progress };
}
