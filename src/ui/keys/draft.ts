/** The state of an edit to a text value. */

import { computed, type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { fromText } from '../api-client.ts';
import { normalizeLineEndings, restoreLineEndings } from './line-endings.ts';
import { checkSyntax, detectSyntax, type Syntax, type SyntaxProblem } from './syntax.ts';
import { diffTexts } from './value-formats.ts';

export class Draft {
  /** The text in the editor, with LF line endings. */
  readonly text: Signal<string>;
  readonly syntax: Signal<Syntax>;
  readonly isChanged: ReadonlySignal<boolean> = computed(
    () => this.text.value !== this.#initial.value,
  );
  readonly diff = computed(() => diffTexts(this.#initial.value, this.text.value));
  readonly problem: ReadonlySignal<SyntaxProblem | undefined> = computed(() =>
    checkSyntax(this.syntax.value, this.text.value),
  );
  /** The text in the store. A save changes it, and leaves the text in the editor alone. */
  readonly stored: Signal<string>;
  readonly #initial = computed(() => normalizeLineEndings(this.stored.value));

  /** @param typed the text in the editor, if it differs from the start */
  constructor(key: string, stored: string, typed?: string) {
    this.stored = signal(stored);
    this.text = signal(typed ?? this.#initial.value);
    this.syntax = signal(detectSyntax(key, this.#initial.value));
  }

  /** Returns the value to save. */
  bytes(): Uint8Array {
    return fromText(restoreLineEndings(this.stored.value, this.text.value));
  }
}
