/** Warns that another client wrote a key during an edit, and shows what it changed. */

import { ActionButton } from '../action-controls.tsx';
import { hasUnsavedEdits } from '../navigation.ts';
import type { DiffLine } from './diff.ts';
import { DiffView } from './diff-view.tsx';

type StaleWarningProps = {
  /** When the other client wrote, such as `revision 7`. */
  readonly at: string;
  readonly lines: readonly DiffLine[];
  readonly onShow: () => void;
  readonly onOverwrite: () => Promise<void>;
};

export function StaleWarning({ at, lines, onShow, onOverwrite }: StaleWarningProps) {
  const isEdited = hasUnsavedEdits.value;
  return (
    <div class="notice" role="status">
      <p>Another client changed this key at {at}.</p>
      {lines.length > 0 && <DiffView lines={lines} />}
      <p class="row">
        <ActionButton onPress={async () => onShow()}>
          {isEdited ? 'Discard my changes' : 'Show latest'}
        </ActionButton>
        {isEdited && (
          <ActionButton class="danger" onPress={onOverwrite}>
            Overwrite with my changes
          </ActionButton>
        )}
      </p>
    </div>
  );
}
