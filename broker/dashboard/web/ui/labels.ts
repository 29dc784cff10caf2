// Words the broker's messages about a form with that form's labels.
import { createContext } from "preact";
import { exactDuration } from "./format";

/** Returns the label of the input that is named after this field of the API. */
export type LabelOf = (field: string) => string | undefined;

/** Form and ConfirmDialog provide it. */
export const Labels = createContext<LabelOf>(() => undefined);

export function findLabel(form: Element | null, field: string): string | undefined {
  const label = form?.querySelector(`[name="${field}"]`)?.closest("label");
  return label?.querySelector("span")?.textContent.replace(/ \(.*\)$/, "");
}

// A field such as `to` is also a word, so it counts only where a rule of the broker has a field.
const FIELD =
  /\B'[^']*'\B|`[^`]+`|\b([a-z]+(?:_[a-z]+)+\b|^[a-z]+(?= (?:must|needs) )|(?<=^[a-z]+ (?:needs|must not be after) )[a-z]+$)/g;
const SECONDS = /^(\w+_s) must be a whole number from (\d+) to (\d+)/;

export function withLabels(text: string, labelOf: LabelOf): string {
  return text
    .replace(SECONDS, (whole, field: string, min: string, max: string) =>
      labelOf(field)
        ? `${field} must be from ${exactDuration(Number(min))} to ${exactDuration(Number(max))}`
        : whole,
    )
    .replace(FIELD, (whole, field?: string) => {
      const label = field && labelOf(field);
      return label && label.toLowerCase() !== field ? `“${label}”` : whole;
    });
}
