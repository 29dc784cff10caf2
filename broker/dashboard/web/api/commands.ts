// What the device page and the campaigns share about commands.

export const FAILED_STATES = ["failed", "rejected", "expired"];
export const FINAL_STATES = ["succeeded", "cancelled", "superseded", ...FAILED_STATES];

/** An idempotency key. crypto.randomUUID() is missing on pages without TLS. */
export function newId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(8));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Returns the JSON of a command. The payload is inserted as it was typed. */
export function commandJson(fields: object, payload: string): string {
  const text = JSON.stringify(fields);
  if (payload.trim() === "") return text;
  try {
    JSON.parse(payload);
  } catch {
    throw new Error('The payload must be JSON, such as {"door": "left"}.');
  }
  return `${text.slice(0, -1)},"payload":${payload}}`;
}
