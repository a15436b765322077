/**
 * The CodeMirror editor. It is a separate bundle that is loaded on first use, so it must import
 * only types from the rest of the web UI.
 */

import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { json } from '@codemirror/lang-json';
import { yaml } from '@codemirror/lang-yaml';
import {
  bracketMatching,
  HighlightStyle,
  indentOnInput,
  syntaxHighlighting,
} from '@codemirror/language';
import { setDiagnostics } from '@codemirror/lint';
import { searchKeymap } from '@codemirror/search';
import { Transaction } from '@codemirror/state';
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import type { Syntax, SyntaxProblem } from './syntax.ts';

/** The initial state of an editor. */
export type EditorOptions = {
  readonly text: string;
  readonly syntax: Syntax;
  /** Characters that are drawn as a placeholder instead of being interpreted. */
  readonly hidden: RegExp;
  readonly onChange: (text: string) => void;
};

/** A mounted editor. */
export type Editor = {
  /** Replaces the text, unless the editor has it already. */
  readonly show: (text: string) => void;
  /** Underlines a syntax error, or removes the underline. */
  readonly mark: (problem: SyntaxProblem | undefined) => void;
  readonly destroy: () => void;
};

const LANGUAGES = { 'Plain text': () => [], JSON: json, YAML: yaml };

const COLOURS = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--first)' },
  { tag: tags.string, color: 'var(--well)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--second)' },
  { tag: [tags.comment, tags.meta], color: 'var(--quiet)' },
]);

const THEME = EditorView.theme({
  '&': { maxHeight: '60vh' },
  '&.cm-focused': { outline: '2px solid var(--accent)' },
  '.cm-scroller': { fontFamily: 'ui-monospace, monospace' },
  '.cm-content, .cm-gutter': { minHeight: '12rem' },
  '.cm-content': { caretColor: 'var(--text)' },
  '.cm-gutters, .cm-panels, .cm-tooltip, .cm-textfield, .cm-button': {
    background: 'var(--ground)',
    color: 'var(--quiet)',
    borderColor: 'var(--line)',
  },
  '.cm-specialChar': { color: 'var(--bad)' },
});

/** Mounts an editor in an element. */
export function mountEditor(host: HTMLElement, options: EditorOptions): Editor {
  // In a shadow root CodeMirror uses constructed style sheets, which the page's CSP allows.
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
  const view = new EditorView({
    root,
    parent: root,
    doc: options.text,
    extensions: [
      [lineNumbers(), history(), indentOnInput(), bracketMatching(), EditorView.lineWrapping],
      [LANGUAGES[options.syntax](), syntaxHighlighting(COLOURS), THEME],
      highlightSpecialChars({ specialChars: options.hidden }),
      keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap]),
      EditorView.contentAttributes.of({ 'aria-label': 'Value' }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) options.onChange(state.doc.toString());
      }),
    ],
  });
  const show = (text: string): void => {
    const { doc, selection } = view.state;
    if (text === doc.toString()) return;
    const anchor = Math.min(selection.main.head, text.length);
    view.dispatch({
      changes: { from: 0, to: doc.length, insert: text },
      selection: { anchor },
      // Otherwise Undo would revert another client's write, without a conflict.
      annotations: Transaction.addToHistory.of(false),
    });
  };
  const mark = (problem: SyntaxProblem | undefined): void => {
    const { length } = view.state.doc;
    const diagnostics = (problem === undefined ? [] : [problem]).map(({ offset, message }) => {
      const [from, to] = [Math.min(offset, length), Math.min(offset + 1, length)];
      return { from, to, message, severity: 'error' as const };
    });
    view.dispatch(setDiagnostics(view.state, diagnostics));
  };
  return { show, mark, destroy: () => view.destroy() };
}
