// A lifetime, entered as a number and a unit.
import type { VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { WHOLE_NUMBER } from "./forms";
import "./Lifetime.css";

const UNITS = { days: 86_400, hours: 3600, minutes: 60, seconds: 1 };
const AMOUNT = new RegExp(`^${WHOLE_NUMBER.pattern}$`);

interface Entry {
  amount: string;
  unit_s: number;
}

function secondsOf({ amount, unit_s }: Entry): number {
  return AMOUNT.test(amount) ? Number(amount) * unit_s : 0;
}

/** Uses the largest unit that needs no rounding. */
function entryOf(seconds: number): Entry {
  const unit_s = Object.values(UNITS).find((each) => seconds % each === 0) ?? 1;
  return { amount: seconds ? String(seconds / unit_s) : "", unit_s };
}

/**
 * `seconds` is 0 while the field is empty or invalid. Form and ConfirmDialog refuse an invalid
 * field, and an empty one unless it is `optional`, where empty means that there is no end.
 */
export function Lifetime(props: {
  label: string;
  seconds: number;
  set: (seconds: number) => void;
  optional?: boolean;
  /** The field of the API. */
  name?: string;
}): VNode {
  const id = useId();
  const [typed, setTyped] = useState(() => entryOf(props.seconds));
  // What was typed stays as long as it means `seconds`, so that 24 hours does not turn into 1 day.
  const entry = secondsOf(typed) === props.seconds ? typed : entryOf(props.seconds);
  const edit = (change: Partial<Entry>) => {
    const next = { ...entry, ...change };
    setTyped(next);
    props.set(secondsOf(next));
  };
  return (
    <div class="field lifetime">
      <label>
        <span id={id}>{props.label}</span>
        <input
          {...WHOLE_NUMBER}
          name={props.name}
          required={!props.optional}
          placeholder={props.optional ? "never" : undefined}
          value={entry.amount}
          onInput={(event) => edit({ amount: event.currentTarget.value })}
        />
      </label>
      <select
        aria-label="Unit"
        aria-describedby={id}
        value={entry.unit_s}
        onInput={(event) => edit({ unit_s: Number(event.currentTarget.value) })}
      >
        {Object.entries(UNITS).map(([name, seconds]) => (
          <option key={name} value={seconds}>
            {name}
          </option>
        ))}
      </select>
    </div>
  );
}
