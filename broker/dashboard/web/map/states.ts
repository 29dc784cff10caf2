// The states of a vehicle, and the symbol of each. The shape alone tells them apart.
import type { Vehicle } from "../api/types";

const MOVING_SPEED_MIN = 1;
const MOVING_AGE_MAX_MS = 600_000;

/** `path` is an SVG path around the origin that points north. `tone` is a color of style.css. */
export const STATES = {
  moving: { label: "moving", tone: "accent", path: "M0-9 7 8 0 4-7 8z" },
  unheaded: { label: "moving, heading unknown", tone: "accent", path: "M0-8 7 0 0 8-7 0z" },
  parked: { label: "parked", tone: "busy", path: "M-5-5H5V5H-5z" },
  unknown: { label: "motion unknown", tone: "accent", path: "M0-6A6 6 0 0 0 0 6 6 6 0 0 0 0-6z" },
  offline: {
    label: "offline",
    tone: "offline",
    path: "M0-6A6 6 0 0 0 0 6 6 6 0 0 0 0-6zM0-3.5A3.5 3.5 0 0 1 0 3.5 3.5 3.5 0 0 1 0-3.5z",
  },
};

export type State = keyof typeof STATES;

export function stateOf({ connected, speed, heading, at }: Vehicle): State {
  if (!connected) return "offline";
  if (speed === undefined) return "unknown";
  if (speed < MOVING_SPEED_MIN) return "parked";
  if (Date.now() - at > MOVING_AGE_MAX_MS) return "unknown";
  return heading === undefined ? "unheaded" : "moving";
}
