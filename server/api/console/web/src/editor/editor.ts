// The editor for documents. It is a bundle of its own, which ui/document_input.tsx loads when it needs it.
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { json } from "@codemirror/lang-json";
import { yaml } from "@codemirror/lang-yaml";
import { bracketMatching, indentOnInput, StreamLanguage } from "@codemirror/language";
import { properties } from "@codemirror/legacy-modes/mode/properties";
import { toml } from "@codemirror/legacy-modes/mode/toml";
import { type Diagnostic, lintGutter, setDiagnostics } from "@codemirror/lint";
import { Compartment, type Extension, type Text } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { LOOK } from "./look";

const LANGUAGES: Record<string, () => Extension> = {
  json,
  yaml,
  toml: () => StreamLanguage.define(toml),
  properties: () => StreamLanguage.define(properties),
  env: () => StreamLanguage.define(properties),
};

export interface Editor {
  setText(text: string): void;
  setFormat(format: string): void;
  /** Marks the place that a member's message names. The empty message removes the mark. */
  setProblem(message: string): void;
  /** Puts the cursor at the marked place. */
  goToProblem(): void;
  focus(): void;
  destroy(): void;
}

/** The mark runs from the column to the end of the line. Returns undefined if the message names no line. */
function diagnosticOf(message: string, text: Text): Diagnostic | undefined {
  const [, number, column = "1"] = /\bline (\d+)(?:, column (\d+))?[:.]/.exec(message) ?? [];
  if (!number) return undefined;
  const line = text.line(Math.max(1, Math.min(Number(number), text.lines)));
  const from = Math.max(line.from, Math.min(line.from + Number(column) - 1, line.to - 1));
  return { from, to: line.to, severity: "error", message };
}

/** Chromium would give the new text the old text's colour as an inline style, which the policy forbids. */
const TYPE_OVER_SELECTION = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== "insertText" || data === null || view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { scrollIntoView: true, userEvent: "input.type" });
    return true;
  },
});

export function createEditor(host: HTMLElement, label: string, text: string, onChange: (text: string) => void): Editor {
  // In a shadow root, CodeMirror uses a constructed style sheet. The Content-Security-Policy forbids a <style>.
  const root = host.shadowRoot ?? host.attachShadow({ mode: "open" });
  const language = new Compartment();
  let problemAt: number | undefined;
  const view = new EditorView({
    root,
    parent: root,
    doc: text,
    extensions: [
      language.of([]),
      lintGutter(),
      lineNumbers(),
      highlightSpecialChars(),
      history(),
      indentOnInput(),
      bracketMatching(),
      // Tab is not bound, so it still moves to the next field.
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.contentAttributes.of({ "aria-label": label }),
      EditorView.updateListener.of(({ docChanged, state }) => docChanged && onChange(state.doc.toString())),
      TYPE_OVER_SELECTION,
      LOOK,
    ],
  });
  return {
    setText(text) {
      const { state } = view;
      if (!state.toText(text).eq(state.doc))
        view.dispatch({ changes: { from: 0, to: state.doc.length, insert: text } });
    },
    setFormat: (format) => view.dispatch({ effects: language.reconfigure(LANGUAGES[format]?.() ?? []) }),
    setProblem(message) {
      const diagnostic = diagnosticOf(message, view.state.doc);
      problemAt = diagnostic?.from;
      view.dispatch(setDiagnostics(view.state, diagnostic ? [diagnostic] : []));
    },
    goToProblem() {
      const anchor = Math.min(problemAt ?? 0, view.state.doc.length);
      view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: "center" }) });
      view.focus();
    },
    focus: () => view.focus(),
    destroy: () => view.destroy(),
  };
}
