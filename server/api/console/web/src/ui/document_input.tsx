// A field for a document, with highlighting and with the member's errors at their line.
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { createEditor, Editor } from "../editor/editor";

export interface DocumentSpec {
  /** "json", "yaml", "toml", "properties" or "env". With "text", the field stays a plain one. */
  format: string;
  /** Returns what is wrong with the text, or the empty text. */
  check: (text: string) => Promise<string>;
  /** The check runs again when one of these values changes. */
  dependsOn: unknown[];
}

const EDITOR_URL = "/console/editor.js";
const CHECK_PAUSE_MS = 400;

/** Returns undefined until the editor is loaded. If it cannot be loaded, the plain field goes on working. */
function useEditorModule(isWanted: boolean) {
  const [module, setModule] = useState<{ createEditor: typeof createEditor }>();
  useEffect(() => {
    if (isWanted) import(EDITOR_URL).then(setModule, () => undefined);
  }, [isWanted]);
  return isWanted ? module : undefined;
}

/** The result keeps its identity until the next check has ended. */
function useProblem({ format, check, dependsOn }: DocumentSpec, text: string) {
  const [problem, setProblem] = useState({ message: "" });
  // biome-ignore lint/correctness/useExhaustiveDependencies: `check` is a new function in each rendering.
  useEffect(() => {
    if (format === "text" || !text.trim()) return setProblem({ message: "" });
    let isCurrent = true;
    const timer = setTimeout(async () => {
      // If the check cannot run, submitting the dialog will say why.
      const message = await check(text).catch(() => "");
      if (isCurrent) setProblem({ message });
    }, CHECK_PAUSE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [format, text, JSON.stringify(dependsOn)]);
  return problem;
}

interface Props {
  label: string;
  spec: DocumentSpec;
  value: string;
  set: (value: string) => void;
  /** The field for plain text. */
  plain: ComponentChildren;
}

export function DocumentInput({ label, spec, value, set, plain }: Props) {
  const { format } = spec;
  const module = useEditorModule(format !== "text");
  const problem = useProblem(spec, value);
  const frame = useRef<HTMLDivElement>(null);
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<Editor | undefined>(undefined);
  const hasFocus = frame.current?.contains(document.activeElement);

  // biome-ignore lint/correctness/useExhaustiveDependencies: the effects below pass on later changes.
  useLayoutEffect(() => {
    if (!module || !host.current) return;
    const created = module.createEditor(host.current, label, value, set);
    if (hasFocus) created.focus();
    editor.current = created;
    return () => {
      editor.current = undefined;
      created.destroy();
    };
  }, [module]);
  useLayoutEffect(() => module && editor.current?.setText(value), [module, value]);
  useLayoutEffect(() => module && editor.current?.setFormat(format), [module, format]);
  useLayoutEffect(() => module && editor.current?.setProblem(problem.message), [module, problem]);

  return (
    <div class={module ? "field document" : "field"} ref={frame}>
      {module ? (
        <>
          <span class="lb">{label}</span>
          <div class="editor" ref={host} />
        </>
      ) : (
        plain
      )}
      {problem.message && (
        <p class="hint st critical" role="status">
          <span>{problem.message}</span>
          {module && /\bline \d/.test(problem.message) && (
            <button type="button" class="btn line" onClick={() => editor.current?.goToProblem()}>
              Show
            </button>
          )}
        </p>
      )}
    </div>
  );
}
