// The time range of a device's page. It is kept in the address.
import type { VNode } from "preact";
import { get, path } from "../../api/client";
import { useAction, useFields, usePoll, type Loaded } from "../../api/hooks";
import type { Store } from "../../store";
import { localTime, zoneAt } from "../../ui/format";
import { Choice, Field, Form } from "../../ui/forms";
import { Failure } from "../../ui/parts";

/** Either a number of minutes up to now, or FROM-TO in Unix milliseconds. */
export type Range = string;

/** The time within the range that a replay has reached, or null outside a replay. */
export type Cursor = Store<number | null>;

export const DEFAULT_RANGE = "60";
export const HISTORY_POINTS = 1500;
const PRESETS: [Range, string][] = [
  ["10", "10 min"],
  ["60", "1 hour"],
  ["1440", "24 hours"],
  ["10080", "7 days"],
];

/** `to` is missing for a range that ends now. */
export function timesOf(range: Range): { from: number; to?: number } {
  const fixed = /^(\d{1,14})-(\d{1,14})$/.exec(range);
  if (fixed) return { from: Number(fixed[1]), to: Number(fixed[2]) };
  return { from: Date.now() - 60_000 * Number(/^\d{1,7}$/.test(range) ? range : DEFAULT_RANGE) };
}

export function isOver(range: Range): boolean {
  const { to } = timesOf(range);
  return to !== undefined && to < Date.now();
}

/** Reads /v1/devices/ID/SUBJECT. A longer range costs the broker more, so it is read less often. */
export function useRanged<T>(
  id: string | null,
  subject: string,
  range: Range,
  query: Record<string, string | number> = {},
  read: (url: string) => Promise<T> = get,
): Loaded<T> {
  const { from } = timesOf(range);
  return usePoll<T>(
    id && JSON.stringify([id, range, query]),
    () => read(path(["devices", id ?? "", subject], { ...timesOf(range), ...query })),
    isOver(range) ? Infinity : Math.min(600_000, Math.max(3000, (Date.now() - from) / 720)),
  );
}

export function parseTimes(fields: { from: string; to: string }): { from: number; to: number } {
  const [from, to] = [Date.parse(fields.from), Date.parse(fields.to)];
  if (!(from >= 0 && from < to)) throw new Error("Enter two times, with From before To.");
  return { from, to };
}

function CustomRange({ from, to, set }: { from: number; to: number; set: (range: Range) => void }) {
  const { values, bind } = useFields({ from: localTime(from), to: localTime(to) });
  const { run, error } = useAction();
  const apply = () => {
    const times = parseTimes(values);
    return Promise.resolve(set(`${times.from}-${times.to}`));
  };
  return (
    <Form onSubmit={() => run(apply)}>
      <div class="row times">
        <Field label="From">
          <input type="datetime-local" step={1} required {...bind("from")} />
        </Field>
        <Field label="To">
          <input type="datetime-local" step={1} required {...bind("to")} />
        </Field>
        <small>{zoneAt(from)}</small>
        <button>Apply</button>
      </div>
      <Failure error={error} />
    </Form>
  );
}

export function RangePicker({ range, set }: { range: Range; set: (range: Range) => void }): VNode {
  const { from, to } = timesOf(range);
  return (
    <div class="row">
      <Choice
        label="Time range"
        options={[...PRESETS, ["custom", "Custom"]]}
        value={to === undefined ? range : "custom"}
        set={(chosen) => set(chosen === "custom" ? `${from}-${to ?? Date.now()}` : chosen)}
      />
      {to !== undefined && <CustomRange key={range} from={from} to={to} set={set} />}
    </div>
  );
}
