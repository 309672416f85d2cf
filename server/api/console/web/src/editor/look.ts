// The editor's colours. They come from styles/tokens.css, so they follow the theme.
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { EditorView } from "@codemirror/view";
import { tags } from "@lezer/highlight";

const FRAME = EditorView.theme({
  "&": {
    height: "var(--editor-height, clamp(160px, 32vh, 480px))",
    border: "1px solid var(--edge)",
    borderRadius: "var(--r1)",
    background: "var(--page)",
    color: "var(--ink)",
    fontSize: "var(--t2)",
  },
  "&.cm-focused": { outline: "2px solid var(--lake)", outlineOffset: "-1px" },
  ".cm-scroller": { overflow: "auto", borderRadius: "var(--r1)", fontFamily: "var(--mono)", lineHeight: "20px" },
  ".cm-content": { caretColor: "var(--ink)" },
  ".cm-gutters": { border: "none", background: "var(--stone)", color: "var(--ink-3)" },
  ".cm-specialChar": { color: "var(--bad)" },
  ".cm-lintRange-error": { background: "var(--bad-2)", textDecoration: "underline wavy var(--bad)" },
  ".cm-tooltip": { border: "1px solid var(--line)", background: "var(--float)", color: "var(--ink)" },
});

const SYNTAX = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.variableName)], color: "var(--lake)" },
  { tag: tags.string, color: "var(--good)" },
  { tag: [tags.literal, tags.atom, tags.keyword, tags.labelName, tags.typeName], color: "var(--warn)" },
  { tag: tags.heading, fontWeight: "var(--strong)" },
  { tag: [tags.comment, tags.meta], color: "var(--ink-3)", fontStyle: "italic" },
]);

export const LOOK = [FRAME, syntaxHighlighting(SYNTAX)];
