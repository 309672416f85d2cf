// A modal dialog. The browser keeps the focus inside it, and returns the focus when it closes.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

export function Modal(props: { label: string; id?: string; onClose: () => void; children: ComponentChildren }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return (
    <dialog ref={dialog} id={props.id} aria-label={props.label} onCancel={props.onClose}>
      {props.children}
    </dialog>
  );
}
