import type { VNode } from "preact";

const PATHS = {
  overview: "M3 12h4l3-7 4 14 3-7h4",
  fleet: "M12 21s7-6 7-11a7 7 0 1 0-14 0c0 5 7 11 7 11zM12 8a2 2 0 1 0 0 4 2 2 0 0 0 0-4",
  alerts: "M4 17h16l-2-3v-4a6 6 0 0 0-12 0v4zM10 21h4",
  commands: "M21 3 3 10l7 4 4 7zM21 3 10 14",
  firmware:
    "M6 6h12v12H6zM10 10h4v4h-4zM10 3v3M14 3v3M10 18v3M14 18v3M3 10h3M3 14h3M18 10h3M18 14h3",
  pipeline: "M3 9h6v6H3zM15 3h6v6h-6zM15 15h6v6h-6zM9 12h3M15 6h-3v12h3",
  topics: "M9 4 7 20M17 4l-2 16M4 9h17M3 15h17",
  cluster: "M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01",
  access: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  theme: "M20 14.5A8.5 8.5 0 0 1 9.5 4 8.5 8.5 0 1 0 20 14.5z",
  logout: "M10 4H5v16h5M15 8l4 4-4 4M19 12H9",
  check: "m5 12 5 5 9-10",
  alert: "M12 4 2.5 20h19zM12 10v4M12 17h.01",
  chevron: "m9 6 6 6-6 6",
  fit: "M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5",
  plus: "M12 5v14M5 12h14",
  minus: "M5 12h14",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
