// What differs between the definitions of alerts and of trips.

export interface Kind {
  noun: string;
  collection: string;
  title: string;
  purpose: string;
  /** The operations that change a definition. */
  put: string;
  remove: string;
  removal: string;
  options: { key: string; label: string; hint: string; example?: string }[];
}

const MATCH = {
  key: "match",
  label: "Devices",
  hint: "* matches any text. Empty means all.",
  example: "car-*",
};

export const ALERT: Kind = {
  noun: "alert",
  collection: "alerts",
  title: "Alert definitions",
  purpose: "An alert is raised once when a device's state meets a condition, and cleared once.",
  put: "putAlert",
  remove: "deleteAlert",
  removal: "Its open alerts are cleared. Its past events stay in their stream.",
  options: [
    {
      key: "when",
      label: "When",
      hint: "A condition on the state. It can use in_zone('NAME') and tag('KEY').",
      example: "battery < 20",
    },
    {
      key: "clear",
      label: "Clear",
      hint: "Empty clears the alert when its condition is false.",
      example: "battery > 25",
    },
    { key: "for", label: "For", hint: "How long the condition must last.", example: "30s" },
    {
      key: "silent",
      label: "Silent",
      hint: "Raises the alert when a device has not reported for this long.",
      example: "10m",
    },
    { key: "signal", label: "Signal", hint: "With Silent: the one field whose reports count." },
    { key: "tags", label: "Tags", hint: "The keys of the tags that each event carries." },
    {
      key: "each_feature",
      label: "Each feature",
      hint: "With in_zone(): true raises the alert anew in each named feature.",
    },
    MATCH,
  ],
};

export const TRIP: Kind = {
  noun: "trip",
  collection: "trips",
  title: "Trip definitions",
  purpose: "A trip begins and ends by a condition. A device's page shows its trips.",
  put: "putTrip",
  remove: "deleteTrip",
  removal: "Finished trips stay in their stream.",
  options: [
    { key: "begin", label: "Begin", hint: "A condition on the state.", example: "speed > 0" },
    { key: "end", label: "End", hint: "Empty ends the trip when Begin is false." },
    {
      key: "for",
      label: "For",
      hint: "How long End must last, so that a red light ends no trip.",
      example: "5m",
    },
    {
      key: "silent",
      label: "Silent",
      hint: "Ends a trip after this long without reports or without a fix. Empty means 15m if a condition reads the speed.",
    },
    {
      key: "odometer",
      label: "Odometer",
      hint: "In metres. Empty measures the distance between positions.",
    },
    {
      key: "tags",
      label: "Tags",
      hint: "The keys of the tags that each trip carries. A change of one ends the trip.",
    },
    {
      key: "speed",
      label: "Speed",
      hint: "The source of the top speed. Empty means the field speed.",
    },
    MATCH,
  ],
};
