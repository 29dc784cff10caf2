// A message of the broker, as a page shows it.
import type { VNode } from "preact";
import { useContext } from "preact/hooks";
import { moment, sentence } from "./format";
import { Labels, withLabels } from "./labels";

// A quoted name or value, which stays as it is; a command in backticks; a time in UTC.
const SPECIAL = /\B'[^']*'\B|`([^`]+)`|\b(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z)/g;

/**
 * Shows `text` as a sentence, with its commands as code and its times in the browser's zone. Inside
 * a form, fields have that form's labels.
 */
export function Message({ text }: { text: string }): VNode {
  const whole = sentence(withLabels(text, useContext(Labels)));
  const parts: (string | VNode)[] = [];
  let end = 0;
  for (const match of whole.matchAll(SPECIAL)) {
    const [found, code, time = ""] = match;
    const at = Date.parse(time);
    parts.push(whole.slice(end, match.index), code ? <code>{code}</code> : at ? moment(at) : found);
    end = match.index + found.length;
  }
  return <>{[...parts, whole.slice(end)]}</>;
}
