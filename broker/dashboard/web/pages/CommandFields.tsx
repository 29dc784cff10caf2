// The fields of a command, and their display, for one device and for a campaign.
import type { VNode } from "preact";
import { commandJson } from "../api/commands";
import type { Command, Guard } from "../api/types";
import { useRemembered } from "../drafts";
import { exactDuration } from "../ui/format";
import { Field, WHOLE_NUMBER } from "../ui/forms";
import { Lifetime } from "../ui/Lifetime";

const NO_GUARD = { condition: "", max_age_s: "", any_age: "", for_s: "", wait: "" };

type Values = typeof NO_GUARD &
  Record<"name" | "payload" | "group" | "expires_s" | "if_offline", string>;

export interface CommandDraft {
  values: Values;
  /** Changes the name. The other fields follow as useCommandDraft describes. */
  rename: (name: string) => void;
  /** Call when the broker has stored the command. */
  markSent: () => void;
  edit: (change: Partial<Values>) => void;
  /** Returns the request's JSON. Throws if the payload is not JSON. */
  json: (id?: string) => string;
}

function suggestedValues(model?: Command): Partial<Values> {
  const group = model?.group ? { group: model.group } : {};
  if (!model?.guard) return group;
  const { condition, max_age_s = "", for_s = "", wait } = model.guard;
  // Any age is never suggested: a guard that an earlier release has stored has it by default.
  const guard = {
    ...NO_GUARD,
    condition,
    max_age_s: `${max_age_s}`,
    for_s: `${for_s}`,
    wait: wait ? "on" : "",
  };
  // A waiting guard needs its time. Other commands keep the short default.
  const expires_s = `${Math.max(1, Math.round((model.expires_at - model.created_at) / 1000))}`;
  return { ...group, ...guard, ...(wait && { expires_s }) };
}

function acceptsAnyAge({ any_age, wait }: Values): boolean {
  return any_age !== "" && wait === "";
}

function guardOf(values: Values): Guard | undefined {
  const { condition, max_age_s, for_s, wait } = values;
  if (condition.trim() === "") return undefined;
  return {
    condition,
    ...(acceptsAnyAge(values) ? { any_age: true } : { max_age_s: Number(max_age_s) || undefined }),
    wait: wait ? true : undefined,
    for_s: (wait && Number(for_s)) || undefined,
  };
}

interface DraftState {
  values: Values;
  /** What the user has entered and not yet sent. The fields of a guard count as one. */
  typed: Partial<Values>;
  typedGuard?: typeof NO_GUARD;
  /** The last guard that the user has typed, sent or not. */
  lastGuard?: typeof NO_GUARD;
}

/**
 * A new name keeps all input that was not sent yet, and otherwise takes the guard and group of its
 * model. Of a command that was sent only a typed guard stays, for a name whose model has none.
 */
export function useCommandDraft(expires_s: string, models?: Map<string, Command>): CommandDraft {
  const blank = { name: "", payload: "", group: "", if_offline: "", expires_s, ...NO_GUARD };
  const [state, update] = useRemembered<DraftState>("command", { values: blank, typed: {} });
  const { values } = state;
  const edit = (change: Partial<Values>) =>
    update((old) => {
      const next = { ...old, values: { ...old.values, ...change } };
      const isOfGuard = Object.keys(change).some((key) => key in NO_GUARD);
      if (!isOfGuard) return { ...next, typed: { ...old.typed, ...change } };
      const { condition, max_age_s, any_age, for_s, wait } = next.values;
      const guard = condition.trim() ? { condition, max_age_s, any_age, for_s, wait } : undefined;
      return { ...next, typedGuard: guard, lastGuard: guard };
    });
  const rename = (name: string) =>
    update((old) => {
      const kept =
        name.trim() === old.values.name.trim() ? old.values : { ...blank, ...old.lastGuard };
      const usual = { ...kept, ...suggestedValues(models?.get(name.trim())) };
      return { ...old, values: { ...usual, ...old.typed, ...old.typedGuard, name } };
    });
  const markSent = () =>
    update((old) => (old === state ? { values, typed: {}, lastGuard: old.lastGuard } : old));
  const json = (id?: string) => {
    const { name, group, payload } = values;
    const expires_s = Number(values.expires_s);
    const fields = { id, name: name.trim(), expires_s, group: group.trim() || undefined };
    const if_offline = values.if_offline || undefined;
    return commandJson({ ...fields, if_offline, guard: guardOf(values) }, payload);
  };
  return { values, rename, markSent, edit, json };
}

export function CommandFields(props: { draft: CommandDraft; isCampaign?: boolean }): VNode {
  const { draft, isCampaign } = props;
  const { values } = draft;
  const bind = (name: keyof Values) => ({
    name,
    value: values[name],
    onInput: (event: Event) =>
      draft.edit({ [name]: (event.currentTarget as HTMLInputElement).value }),
  });
  const waits = values.wait !== "";
  const isAnyAge = acceptsAnyAge(values);
  return (
    <>
      <div class="inline-fields">
        <Field label="Command">
          <input
            required
            name="name"
            value={values.name}
            onInput={(event) => draft.rename(event.currentTarget.value)}
          />
        </Field>
        <Field label="Payload">
          <input class="mono" placeholder="optional JSON" {...bind("payload")} />
        </Field>
        <Lifetime
          label="Expires after"
          name="expires_s"
          seconds={Number(values.expires_s)}
          set={(seconds) => draft.edit({ expires_s: String(seconds) })}
        />
      </div>
      <div class="inline-fields guard">
        <Field label="Guard">
          <input class="mono" placeholder="optional, such as speed = 0" {...bind("condition")} />
        </Field>
        <Field label="Group">
          <input placeholder="optional" {...bind("group")} />
        </Field>
        <Field label="If offline">
          <select {...bind("if_offline")}>
            <option value={isCampaign ? "notify" : ""}>Notify</option>
            <option value={isCampaign ? "" : "wait"}>Wait</option>
            {!isCampaign && <option value="fail">Fail</option>}
          </select>
        </Field>
      </div>
      {values.condition.trim() !== "" && (
        <div class="inline-fields">
          <Field label="Age of values">
            <select {...bind("any_age")} disabled={waits} value={isAnyAge ? "on" : ""}>
              <option value="">Limited</option>
              <option value="on">Any age</option>
            </select>
          </Field>
          <Field label="Maximum age (s)">
            <input
              {...WHOLE_NUMBER}
              disabled={isAnyAge}
              placeholder={isAnyAge ? "no limit" : "60"}
              {...bind("max_age_s")}
              value={isAnyAge ? "" : values.max_age_s}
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
              {...WHOLE_NUMBER}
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
      {guard.max_age_s
        ? `, on values at most ${exactDuration(guard.max_age_s)} old`
        : ", on values of any age"}
      {guard.wait ? "; waits until it holds" : ""}
    </>
  );
}
