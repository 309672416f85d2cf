// Shows control characters as escapes wherever a page draws text. Fields keep their values as they are.
import { type ComponentChildren, Fragment, options } from "preact";

// The list of common/shown_text.cc, without the tab and the line breaks that a value may have.
const NEEDS_ESCAPE = /[^\P{Cc}\t\n\r]|[\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu;

function shownChildren(children: ComponentChildren): ComponentChildren {
  if (Array.isArray(children)) return children.map(shownChildren);
  if (typeof children !== "string") return children;
  return children.replace(NEEDS_ESCAPE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

export function escapeDrawnText(): void {
  const next = options.vnode;
  options.vnode = (vnode) => {
    const { type, props } = vnode;
    const drawsChildren = typeof type === "string" || type === Fragment;
    if (drawsChildren && props.children) props.children = shownChildren(props.children);
    next?.(vnode);
  };
}
