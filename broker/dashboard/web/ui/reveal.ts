import type { RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { hasActionJustEnded } from "../api/hooks";

/** Scrolls the element into view whenever `cause` becomes another truthy value. */
export function useReveal<T extends Element>(cause: unknown): RefObject<T | null> {
  const element = useRef<T>(null);
  useEffect(() => {
    if (cause) element.current?.scrollIntoView({ block: "nearest" });
  }, [cause]);
  return element;
}

/** Scrolls the element into view if an action has made it appear, or has changed its text. */
export function useRevealOutcome<T extends Element>(): RefObject<T | null> {
  const element = useRef<T>(null);
  const shown = useRef<string>(undefined);
  useLayoutEffect(() => {
    const text = element.current?.textContent;
    if (text !== shown.current && hasActionJustEnded()) {
      element.current?.scrollIntoView({ block: "nearest" });
    }
    shown.current = text;
  });
  return element;
}
