import type { VNode } from "preact";
import { useContext, useMemo } from "preact/hooks";
import type { Loaded } from "../api/hooks";
import type { Vehicle } from "../api/types";
import { Count, LoadState } from "../ui/parts";
import { stateOf, STATES, type State } from "./states";

const ALWAYS_LISTED: State[] = ["moving", "parked", "offline"];

/** Explains and counts the symbols. `alerts` is the load that the vehicles' alerts come from. */
export function Legend(props: { vehicles: Vehicle[]; alerts: Loaded<unknown> }): VNode {
  const { vehicles, alerts } = props;
  const positions = useContext(LoadState);
  const states = useMemo(() => vehicles.map(stateOf), [vehicles]);
  const alerted = vehicles.filter((each) => each.alerts?.length).length;
  const both = { gap: positions.gap ?? alerts.gap, error: positions.error ?? alerts.error };
  return (
    <ul class="map-legend" aria-label="Legend">
      {(Object.keys(STATES) as State[]).map((state) => {
        const { label, tone, path } = STATES[state];
        const total = states.filter((each) => each === state).length;
        if (total === 0 && !ALWAYS_LISTED.includes(state)) return null;
        return (
          <li key={state}>
            <svg viewBox="-9 -9 18 18" aria-hidden="true">
              <path d={path} style={{ fill: `var(--${tone})` }} />
            </svg>
            <Count of={total} /> {label}
          </li>
        );
      })}
      <li>
        <i class="alert-mark" aria-hidden="true" />
        <LoadState.Provider value={both}>
          {alerts.data === undefined ? "?" : <Count of={alerted} />} with an open alert
        </LoadState.Provider>
      </li>
    </ul>
  );
}
