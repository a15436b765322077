/** The input for a text value: a text area for plain text, and CodeMirror for anything else. */

import { useSignal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { ErrorAlert } from '../error-alert.tsx';
import { HIDDEN } from '../key-text.ts';
import type { Editor } from './editor.ts';
import type { Syntax, SyntaxProblem } from './syntax.ts';

type TextInputProps = {
  readonly text: string;
  /** A text area would hide control characters, and let bidirectional ones reorder the text. */
  readonly hasHidden: boolean;
  readonly syntax: Syntax;
  readonly problem: SyntaxProblem | undefined;
  readonly onChange: (text: string) => void;
};

export function TextInput(props: TextInputProps) {
  const { text, hasHidden, syntax, onChange } = props;
  const hasLoadFailed = useSignal(false);
  const onLoadFailure = (): void => {
    hasLoadFailed.value = true;
  };
  if ((syntax !== 'Plain text' || hasHidden) && !hasLoadFailed.value) {
    return <CodeEditor key={syntax} {...props} onLoadFailure={onLoadFailure} />;
  }
  return (
    <>
      <ErrorAlert text={hasLoadFailed.value ? 'Cannot load the editor. Reload to retry.' : ''} />
      <textarea
        aria-label="Value"
        spellcheck={false}
        value={text}
        onInput={({ currentTarget }) => onChange(currentTarget.value)}
      />
    </>
  );
}

function CodeEditor(props: TextInputProps & { readonly onLoadFailure: () => void }) {
  const { text, syntax, problem, onLoadFailure } = props;
  const latest = useRef(props);
  latest.current = props;
  const host = useRef<HTMLDivElement>(null);
  const editor = useSignal<Editor | undefined>(undefined);
  useEffect(() => {
    import('./editor.ts').then(({ mountEditor }) => {
      if (host.current === null) return;
      const onChange = (next: string): void => latest.current.onChange(next);
      const options = { text: latest.current.text, syntax, hidden: HIDDEN, onChange };
      editor.value = mountEditor(host.current, options);
    }, onLoadFailure);
    return () => editor.value?.destroy();
  }, []);
  // A later effect could undo what the user has typed since.
  useLayoutEffect(() => editor.value?.show(text), [text]);
  useEffect(() => editor.value?.mark(problem), [editor.value, problem]);
  return <div ref={host} class="editor" />;
}
