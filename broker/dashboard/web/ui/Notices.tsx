// What the broker has added to the success of a change. It stays in view until it is dismissed.
import type { VNode } from "preact";
import { notices } from "../api/client";
import { useStore } from "../store";
import { Message } from "./Message";

export function Notices(): VNode | null {
  const texts = useStore(notices);
  if (texts.length === 0) return null;
  return (
    <div class="note warn notices row between" role="status">
      <div>
        <strong>Done, but it may not do what you mean.</strong>
        {texts.map((text) => (
          <p key={text}>
            <Message text={text} />
          </p>
        ))}
      </div>
      <button type="button" onClick={() => notices.set([])}>
        Dismiss
      </button>
    </div>
  );
}
