import type { RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";

/** Scrolls the element into view whenever `cause` becomes another truthy value. */
export function useReveal<T extends Element>(cause: unknown): RefObject<T | null> {
  const element = useRef<T>(null);
  useEffect(() => {
    if (cause) element.current?.scrollIntoView({ block: "nearest" });
  }, [cause]);
  return element;
}
