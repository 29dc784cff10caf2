// Calls /v1. The token travels in a header and never in a cookie, so another site cannot make the
// browser send it.
import { Store } from "../store";
import type { ClusterAnswer } from "./types";

const TIMEOUT_MS = 15_000;

export class ApiError extends Error {
  /** The status is 0 if the node did not respond. */
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** Returns true if the fault is the broker's and not the request's, so that a retry can succeed. */
export function isOutage(error?: Error): error is ApiError {
  return error instanceof ApiError && ([0, 429].includes(error.status) || error.status >= 500);
}

export const token = new Store("");
export const isReachable = new Store(true);
/** The broker's reason for rejecting the token, or an empty string. */
export const rejection = new Store("");

/** Replaces the token of a single sign-on. Null for an API token. */
export const renewer = new Store<{ renew(): Promise<void>; renewIfDue(): void } | null>(null);

/** What the answer to the last change has added to its success. Notices shows it on each page. */
export const notices = new Store<string[]>([]);

type Query = Record<string, string | number | boolean | null | undefined>;

/** Builds a path below /v1. Empty parameters are left out. */
export function path(segments: string | string[], query: Query = {}): string {
  const parts = typeof segments === "string" ? [segments] : segments;
  const parameters = Object.entries(query)
    .filter(([, value]) => value !== undefined && value !== null && value !== "")
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
    .join("&");
  return `v1/${parts.map(encodeURIComponent).join("/")}${parameters && "?" + parameters}`;
}

function unreachable(): ApiError {
  isReachable.set(false);
  return new ApiError(0, "The node does not respond.");
}

async function send(url: string, init: RequestInit): Promise<Response> {
  const response = await fetch(url, { ...init, credentials: "same-origin" }).catch(() => {
    if (init.signal?.reason === "left") throw new ApiError(0, "The page was left.");
    throw unreachable();
  });
  const isFromNaru = response.headers.get("Content-Type")?.includes("json") ?? false;
  if (response.status >= 500 && !isFromNaru) throw unreachable(); // A proxy has answered.
  isReachable.set(true);
  return response;
}

async function errorOf(response: Response): Promise<ApiError> {
  const { error } = (await response.json().catch(() => ({}))) as { error?: string };
  return new ApiError(
    response.status,
    error ?? `The node answered with status ${response.status}.`,
  );
}

async function open(url: string, init: RequestInit, accept: string): Promise<Response> {
  // The browser would resolve these segments, and call another route.
  if (/\/\.\.?(\/|$)/.test(url.split("?")[0] ?? "")) {
    throw new ApiError(400, "A browser cannot address the names . and ..; use the naru command.");
  }
  renewer.value?.renewIfDue();
  let credential = token.value;
  const attempt = () =>
    send(url, { ...init, headers: { Authorization: `Bearer ${credential}`, Accept: accept } });
  let response = await attempt();
  // A refused request has done nothing, so it can be repeated.
  if (response.status === 401 && renewer.value) {
    if (credential === token.value) await renewer.value.renew();
    credential = token.value;
    response = await attempt();
  }
  if (response.ok) return response;
  const error = await errorOf(response);
  // Only the provider ends a single sign-on. This node may lack its newest key for some seconds.
  if (response.status === 401 && renewer.value) throw new ApiError(503, error.message);
  // A call that outlives its login must not replace the reason why that login has ended.
  const isInUse = credential !== "" && credential === token.value;
  if (response.status === 401 && isInUse) rejection.set(error.message);
  throw error;
}

/** Calls a step of the single sign-on, which needs no token. It may wait for the provider. */
export async function callLogin<T>(step: string, body: object, more: RequestInit = {}): Promise<T> {
  const signal = AbortSignal.timeout(2 * TIMEOUT_MS);
  const response = await send(`login/${step}`, {
    method: "POST",
    body: JSON.stringify(body),
    signal,
    ...more,
  });
  if (!response.ok) throw await errorOf(response);
  return (await response.json()) as T;
}

/** An integer that a double cannot hold becomes a string of its digits. */
export function parseJson(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_name, value: unknown, context?: { source?: string }) =>
    Number.isInteger(value) && !Number.isSafeInteger(value) ? (context?.source ?? value) : value,
  );
}

function noticesOf(answer: unknown): string[] {
  const { warnings = [], missing = [] } = (answer ?? {}) as ClusterAnswer & { warnings?: string[] };
  const unconfirmed = missing.map((node) => `Node ${node} has not confirmed the change.`);
  const gap = gapOf(answer);
  return [...warnings, ...(gap ? [gap] : unconfirmed)];
}

/** A string or a Blob is sent as it is, so that its numbers keep their digits. */
export async function call<T>(method: string, url: string, body?: object | string): Promise<T> {
  const answer = await callQuietly<T>(method, url, body);
  if (method !== "GET") notices.set(noticesOf(answer));
  return answer;
}

/** For a dry run, whose caller shows the warnings before anything is done. */
export async function callQuietly<T>(
  method: string,
  url: string,
  body?: object | string,
): Promise<T> {
  const text = typeof body === "object" && !(body instanceof Blob) ? JSON.stringify(body) : body;
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await open(url, { method, body: text, signal }, "application/json");
  return parseJson(await response.text().catch(() => Promise.reject(unreachable()))) as T;
}

/** Describes what an answer lacks. Returns undefined for a complete answer. */
export function gapOf(answer: unknown): string | undefined {
  const { missing = [], missing_lanes } = (answer ?? {}) as ClusterAnswer;
  if (!missing_lanes) return undefined;
  const nodes = missing.length > 0 ? `: no response from node ${missing.join(", ")}` : "";
  return `The data of ${missing_lanes} of the 256 lanes is unavailable${nodes}.`;
}

export function requireComplete<T>(answer: T): T {
  const gap = gapOf(answer);
  if (gap) throw new ApiError(503, gap);
  return answer;
}

/** Fails if the answer is incomplete. To show a part, use the `read` that usePoll() provides. */
export function get<T>(url: string): Promise<T> {
  return call<T>("GET", url).then(requireComplete);
}

export async function getText(url: string, type: string): Promise<string> {
  return (await open(url, { signal: AbortSignal.timeout(TIMEOUT_MS) }, type)).text();
}

export function getOrNull<T>(url: string, read = get): Promise<T | null> {
  return read<T>(url).catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  });
}

/** Reads server-sent events until the response ends. Abort `signal` with the reason "left". */
export async function* events<T>(url: string, signal: AbortSignal): AsyncGenerator<T | null> {
  const response = await open(url, { signal }, "text/event-stream");
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  try {
    yield null; // The response has begun.
    let rest = "";
    for (let piece = await reader?.read(); piece?.value; piece = await reader?.read()) {
      const lines = (rest + piece.value).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) if (line.startsWith("data: ")) yield JSON.parse(line.slice(6)) as T;
    }
  } finally {
    await reader?.cancel().catch(() => {});
  }
}
