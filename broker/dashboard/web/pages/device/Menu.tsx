// A button that unfolds a list of rarely used actions.
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Icon } from "../../ui/icons";
import "./Menu.css";

export interface MenuItem {
  label: string;
  isDisabled?: boolean;
  isDestructive?: boolean;
  choose: () => void;
}

const STEPS: Record<string, number> = { ArrowDown: 1, ArrowUp: -1 };

export function Menu({ label, items }: { label: string; items: MenuItem[] }): VNode | null {
  const box = useRef<HTMLDivElement>(null);
  const opener = useRef<HTMLButtonElement>(null);
  const [isOpen, setOpen] = useState(false);
  useEffect(() => {
    const closeIfOutside = ({ target }: Event) => {
      if (!box.current?.contains(target as Node)) setOpen(false);
    };
    const events = ["pointerdown", "keyup"];
    for (const name of events) document.addEventListener(name, closeIfOutside);
    return () => events.forEach((name) => document.removeEventListener(name, closeIfOutside));
  }, []);
  // A dialog that an item opens returns the focus to the opener, because the item is gone by then.
  const close = () => {
    opener.current?.focus();
    setOpen(false);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === "Escape") close();
    const step = STEPS[event.key];
    if (!step || !isOpen) return;
    event.preventDefault();
    const buttons = Array.from(box.current?.querySelectorAll<HTMLElement>("button:enabled") ?? []);
    const current = buttons.findIndex((each) => each === event.target);
    buttons.at((current + step) % buttons.length)?.focus();
  };
  if (items.length === 0) return null;
  return (
    <div ref={box} class="action-menu" onKeyDown={onKeyDown}>
      <button ref={opener} type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {label} <Icon name="chevron" />
      </button>
      {isOpen && (
        <ul>
          {items.map((item) => (
            <li key={item.label} class={item.isDestructive ? "bad" : undefined}>
              <button
                type="button"
                disabled={item.isDisabled}
                onClick={() => {
                  close();
                  item.choose();
                }}
              >
                {item.label}
              </button>
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}
