// Inputs, and actions that need a confirmation.
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../api/hooks";
import { useRemembered } from "../drafts";
import { findLabel, Labels } from "./labels";
import { Empty, Failure, Note } from "./parts";

type Children = { children?: ComponentChildren };

// Spread these into an input. One of the type "number" drops letters, so that 30d becomes 30.
export const WHOLE_NUMBER = {
  inputMode: "numeric",
  pattern: "[1-9][0-9]{0,14}",
  title: "A whole number above 0, without a unit",
};
export const DECIMAL_NUMBER = {
  inputMode: "decimal",
  pattern: "[0-9]{1,15}([.][0-9]+)?",
  title: "A number without a unit",
};

export function Form({ onSubmit, children }: Children & { onSubmit: () => void }): VNode {
  const form = useRef<HTMLFormElement>(null);
  const submit = (event: Event) => {
    event.preventDefault();
    onSubmit();
  };
  return (
    <form ref={form} class="stack" onSubmit={submit} autocomplete="off" spellcheck={false}>
      <Labels.Provider value={(field) => findLabel(form.current, field)}>
        {children}
      </Labels.Provider>
    </form>
  );
}

/** The fields above a list. Keep them in useFields(): a draft would return above another list. */
export function FilterForm(props: Children & { isApplied: boolean; apply: () => void }): VNode {
  return (
    <Form onSubmit={props.apply}>
      <div class="inline-fields">
        {props.children}
        <button>Apply</button>
      </div>
      {!props.isApplied && <Note tone="plain">This filter is not applied yet.</Note>}
    </Form>
  );
}

export function Field(props: Children & { label: string; hint?: string }): VNode {
  return (
    <div class="field">
      <label>
        <span>{props.label}</span>
        {props.children}
      </label>
      {props.hint && <small>{props.hint}</small>}
    </div>
  );
}

export function Check(props: { label: string; on: boolean; set: (on: boolean) => void }): VNode {
  return (
    <label class="check">
      <input type="checkbox" checked={props.on} onChange={() => props.set(!props.on)} />
      {props.label}
    </label>
  );
}

/** `options` maps each value to its label. */
export function Choice(props: {
  label: string;
  options: [string, string][];
  value: string;
  set: (value: string) => void;
}): VNode {
  return (
    <div class="choice" role="group" aria-label={props.label}>
      {props.options.map(([value, label]) => (
        <button
          key={value}
          type="button"
          aria-pressed={value === props.value}
          onClick={() => props.set(value)}
        >
          {label}
        </button>
      ))}
    </div>
  );
}

interface Confirmation extends Children {
  title: string;
  verb: string;
  isDestructive?: boolean;
  /** Disables the confirming button. */
  isIncomplete?: boolean;
  work: () => Promise<unknown>;
}

/** A modal dialog. It stays open with the error if the work fails. */
export function ConfirmDialog(props: Confirmation & { onClose: () => void }): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const action = useAction();
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = () => dialog.current?.close();
  const confirm = () => {
    const inputs = Array.from(dialog.current?.querySelectorAll("input") ?? []);
    if (inputs.every((each) => each.reportValidity())) action.run(() => props.work().then(close));
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Enter" || !(event.target instanceof HTMLInputElement)) return;
    event.preventDefault();
    if (!props.isIncomplete && !event.isComposing) confirm();
  };
  return (
    <dialog ref={dialog} onClose={props.onClose} aria-label={props.title}>
      <div class="stack">
        <h2>{props.title}</h2>
        <div onInput={action.clear} onKeyDown={onKeyDown}>
          {props.children}
        </div>
        <Labels.Provider value={(field) => findLabel(dialog.current, field)}>
          <Failure error={action.error} />
        </Labels.Provider>
        <div class="row end">
          <button type="button" onClick={close}>
            Back
          </button>
          <button
            type="button"
            class={props.isDestructive ? "primary destructive" : "primary"}
            disabled={action.busy || props.isIncomplete}
            onClick={confirm}
          >
            {props.verb}
          </button>
        </div>
      </div>
    </dialog>
  );
}

export function ConfirmButton(props: Confirmation): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        {props.verb}
      </button>
      {isOpen && <ConfirmDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

/** Walks through pages that the server chains with `next`. A new `key` returns to the first. */
export function usePager(
  list: string,
  key = "",
): {
  after: string | undefined;
  /** Takes what an empty list shows. An empty later page does not prove that the list is empty. */
  empty: (ofList: VNode) => VNode;
  controls: (next: string | null | undefined) => VNode | null;
} {
  const [state, setState] = useRemembered(list, { key, trail: [] as string[] });
  const trail = state.key === key ? state.trail : [];
  const controls = (next: string | null | undefined) => {
    if (!next && trail.length === 0) return null;
    const back = () => setState(() => ({ key, trail: trail.slice(0, -1) }));
    const on = () => next && setState(() => ({ key, trail: [...trail, next] }));
    return (
      <div class="pager row end" data-repeats>
        <span class="muted">Page {trail.length + 1}</span>
        <button type="button" disabled={trail.length === 0} onClick={back}>
          Previous
        </button>
        <button type="button" disabled={!next} onClick={on}>
          Next
        </button>
      </div>
    );
  };
  const empty = (ofList: VNode) =>
    trail.length === 0 ? (
      ofList
    ) : (
      <Empty title="The list ends before this page">
        <button type="button" onClick={() => setState(() => ({ key, trail: [] }))}>
          First page
        </button>
      </Empty>
    );
  return { after: trail.at(-1), empty, controls };
}
