// The fields of a command, and their display, for one device and for a campaign.
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { commandJson } from "../api/commands";
import { useDraft } from "../api/hooks";
import type { Command, Guard } from "../api/types";
import { exactDuration } from "../ui/format";
import { Field } from "../ui/forms";

const EXPIRIES = ["60", "600", "3600", "86400"];
const NO_GUARD = { condition: "", max_age_s: "", for_s: "", wait: "" };

type Values = typeof NO_GUARD & Record<"name" | "payload" | "group" | "expires_s", string>;

export interface CommandDraft {
  values: Values;
  /** Changes the name. The other fields follow as useCommandDraft describes. */
  rename: (name: string) => void;
  /** Ties the payload and the group to a name that is complete; by default the present one. */
  settle: (name?: string) => void;
  edit: (change: Partial<Values>) => void;
  /** Returns the request's JSON. Throws if the payload is not JSON. */
  json: (id?: string) => string;
}

function suggestedValues(model?: Command): Partial<Values> {
  const group = model?.group ? { group: model.group } : {};
  if (!model?.guard) return group;
  const { condition, max_age_s = "", for_s = "", wait } = model.guard;
  const guard = { condition, max_age_s: `${max_age_s}`, for_s: `${for_s}`, wait: wait ? "on" : "" };
  // A waiting guard needs its time. Other commands keep the short default.
  const expires_s = `${Math.max(1, Math.round((model.expires_at - model.created_at) / 1000))}`;
  return { ...group, ...guard, ...(wait && { expires_s }) };
}

function guardOf({ condition, max_age_s, for_s, wait }: Values): Guard | undefined {
  if (condition.trim() === "") return undefined;
  return {
    condition,
    max_age_s: Number(max_age_s) || undefined,
    wait: wait ? true : undefined,
    for_s: (wait && Number(for_s)) || undefined,
  };
}

/**
 * A payload, a group and an expiry belong to one name, and are dropped when the name changes. A new
 * name takes the guard and group of its model. A guard that the user has typed stays otherwise.
 */
export function useCommandDraft(expires_s: string, models?: Map<string, Command>): CommandDraft {
  const blank = { payload: "", group: "", expires_s, ...NO_GUARD };
  const { values, set } = useDraft<Values>({ name: "", ...blank });
  // `owner` is empty while the first name is being typed, so the fields can be filled in any order.
  const typed = useRef<{ owner: string; values: Partial<Values> }>({
    owner: values.name,
    values: { ...values },
  });
  const settle = (name = values.name) => void (typed.current.owner = name);
  const edit = (change: Partial<Values>) => {
    const { condition, max_age_s, for_s, wait } = { ...values, ...change };
    const isOfGuard = Object.keys(change).some((key) => key in NO_GUARD);
    Object.assign(typed.current.values, isOfGuard ? { condition, max_age_s, for_s, wait } : change);
    settle();
    set(change);
  };
  const rename = (name: string) => {
    const own = typed.current.values;
    if (typed.current.owner !== "" && typed.current.owner !== name) {
      Object.assign(own, { payload: "", group: "", expires_s });
    }
    set({ ...blank, ...own, ...suggestedValues(models?.get(name)), name });
  };
  const json = (id?: string) => {
    settle();
    const { name, group, payload } = values;
    const expires_s = Number(values.expires_s);
    const fields = { id, name: name.trim(), expires_s, group: group.trim() || undefined };
    return commandJson({ ...fields, guard: guardOf(values) }, payload);
  };
  return { values, rename, settle, edit, json };
}

export function CommandFields({ draft }: { draft: CommandDraft }): VNode {
  const { values } = draft;
  const bind = (name: keyof Values) => ({
    name,
    value: values[name],
    onInput: (event: Event) =>
      draft.edit({ [name]: (event.currentTarget as HTMLInputElement).value }),
  });
  const waits = values.wait !== "";
  return (
    <>
      <div class="inline-fields">
        <Field label="Command">
          <input
            required
            name="name"
            value={values.name}
            onInput={(event) => draft.rename(event.currentTarget.value)}
            onBlur={() => values.name && draft.settle()}
          />
        </Field>
        <Field label="Payload">
          <input class="mono" placeholder="optional JSON" {...bind("payload")} />
        </Field>
        <Field label="Expires after">
          <select {...bind("expires_s")}>
            {[...new Set([...EXPIRIES, values.expires_s])].map((seconds) => (
              <option key={seconds} value={seconds}>
                {exactDuration(Number(seconds))}
              </option>
            ))}
          </select>
        </Field>
      </div>
      <div class="inline-fields guard">
        <Field label="Guard">
          <input class="mono" placeholder="optional, such as speed = 0" {...bind("condition")} />
        </Field>
        <Field label="Group">
          <input placeholder="optional" {...bind("group")} />
        </Field>
      </div>
      {values.condition.trim() !== "" && (
        <div class="inline-fields">
          <Field label="Maximum age (s)">
            <input
              type="number"
              min={1}
              required={waits}
              placeholder="any age"
              {...bind("max_age_s")}
            />
          </Field>
          <Field label="If it does not hold">
            <select {...bind("wait")}>
              <option value="">Reject</option>
              <option value="on">Wait</option>
            </select>
          </Field>
          <Field label="Must have held for (s)">
            <input
              type="number"
              min={1}
              disabled={!waits}
              placeholder={waits ? "an instant" : "needs Wait"}
              {...bind("for_s")}
              value={waits ? values.for_s : ""}
            />
          </Field>
        </div>
      )}
    </>
  );
}

export function GuardText({ guard }: { guard: Guard }): VNode {
  return (
    <>
      <code>{guard.condition}</code>
      {guard.for_s ? ` for ${exactDuration(guard.for_s)}` : ""}
      {guard.max_age_s ? `, on values at most ${exactDuration(guard.max_age_s)} old` : ""}
      {guard.wait ? "; waits until it holds" : ""}
    </>
  );
}
