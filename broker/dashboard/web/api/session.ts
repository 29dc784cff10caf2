// Login. The roles and the limits that the routes accept come from the broker's OpenAPI document.
import { forgetAllDrafts } from "../drafts";
import { replaceAddress, route } from "../router";
import { Store } from "../store";
import { get, notices, path, rejection, renewer, token } from "./client";
import { askForPersonNextTime, endLogin, forgetLogin, resumeLogin } from "./provider";
import type { Schema } from "./types";

const KEY = "naru.token";
const ROLES = ["none", "viewer", "commander", "operator", "admin"];
// A token with a range of time has these operations only during that range.
const OF_THE_PRESENT = ["getDevice", "sendCommand", "cancelCommand"];
const LOGGED_OUT = "You have logged out in another tab.";

export type Session = Schema<"Identity"> & { operations: Set<string> };

interface Operation {
  operationId: string;
  "x-role": string;
  /** A node of an earlier release lacks it. */
  "x-allowed-limits"?: string[];
}

interface OpenApi {
  paths: Record<string, Record<string, Operation>>;
}

export const session = new Store<Session | null>(null);
const logouts = new BroadcastChannel("naru.logout");

/** Returns false if the token has a range of time that is over, or has not begun. */
export function isPresentGranted(): boolean {
  const { from = 0, to = Infinity } = session.value ?? {};
  return from <= Date.now() && Date.now() <= to;
}

export function may(operation: string): boolean {
  if (OF_THE_PRESENT.includes(operation) && !isPresentGranted()) return false;
  return session.value?.operations.has(operation) ?? false;
}

async function loadSession(): Promise<Session> {
  const identity = await get<Schema<"Identity">>(path("identity"));
  const { paths } = await get<OpenApi>(path("openapi.json"));
  const { role, devices, commands, from } = identity;
  const limits = [devices && "devices", commands && "commands", from && "times"];
  const operations = Object.values(paths)
    .flatMap((methods) => Object.values(methods))
    .filter((each) => ROLES.indexOf(each["x-role"]) <= ROLES.indexOf(role))
    .filter((each) =>
      limits.every((limit) => !limit || (each["x-allowed-limits"]?.includes(limit) ?? true)),
    )
    .map((each) => each.operationId);
  return { ...identity, operations: new Set(operations) };
}

/** The token is kept for this tab, or with `remember` in this browser. */
export async function logIn(secret: string, remember: boolean): Promise<void> {
  if (!/^[!-~]+$/.test(secret)) throw new Error("A token is one word of ASCII characters.");
  renewer.set(null);
  token.set(secret);
  const loaded = await loadSession();
  forgetLogin();
  sessionStorage.removeItem(KEY);
  (remember ? localStorage : sessionStorage).setItem(KEY, secret);
  rejection.set("");
  session.set(loaded);
}

/** Uses the stored login of the single sign-on. */
export async function logInAsStaff(): Promise<void> {
  const reload = async () => {
    const loaded = await loadSession();
    if (renewer.value) session.set(loaded);
  };
  resumeLogin(() => void reload().catch(() => {}));
  rejection.set("");
  await reload();
}

/** Ends the logins of all tabs and the stored one, so that none of them takes this one's place. */
export function logOut(): void {
  if (renewer.value) askForPersonNextTime();
  logouts.postMessage(null);
  localStorage.removeItem(KEY);
  void endLogin(LOGGED_OUT).then((fault) => {
    if (!fault || token.value) return;
    rejection.set(`You have logged out, but your token stays valid until it expires: ${fault}`);
  });
  endSession();
}

logouts.onmessage = () => token.value && rejection.set(LOGGED_OUT);

/** Shows the login page, and keeps nothing of this person in the tab's memory. */
function leaveSession(): void {
  token.set("");
  notices.set([]);
  forgetAllDrafts();
  session.set(null);
}

function endSession(): void {
  for (const storage of [localStorage, sessionStorage]) {
    if (storage.getItem(KEY) === token.value) storage.removeItem(KEY);
  }
  leaveSession();
}

rejection.listeners.add((reason) => {
  if (!reason) return;
  if (renewer.value) void endLogin(reason);
  endSession();
});

/**
 * Returns the token of a link #/login?token=... The link works only on loopback, so that nobody is
 * taught to pass tokens around in URLs.
 */
function tokenOfLink(): string | null {
  const isLoopback = ["127.0.0.1", "localhost", "[::1]"].includes(location.hostname);
  return isLoopback ? route.value.query.get("token") : null;
}

/** Call it at the address #/login while somebody is logged in. The login page takes the token. */
export function followLoginLink(): void {
  if (tokenOfLink()) leaveSession();
  else replaceAddress("#/");
}

/** Returns the token of a login link, or else the stored one. */
export function takeKnownToken(): { secret: string; remember: boolean } | null {
  if (route.value.path[0] === "login") {
    const secret = tokenOfLink();
    replaceAddress("#/");
    if (secret) return { secret, remember: false };
  }
  const ofTab = sessionStorage.getItem(KEY);
  const secret = ofTab ?? localStorage.getItem(KEY);
  return secret === null ? null : { secret, remember: ofTab === null };
}
