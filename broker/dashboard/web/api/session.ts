// Login. The roles that the routes need come from the broker's OpenAPI document.
import { forgetAllDrafts } from "../drafts";
import { replaceAddress, route } from "../router";
import { Store } from "../store";
import { get, path, rejection, renewer, token } from "./client";
import { askForPersonNextTime, endLogin, forgetLogin, resumeLogin } from "./provider";

const KEY = "naru.token";
const ROLES = ["none", "viewer", "commander", "operator", "admin"];
// A token that is limited to command names is a viewer with these operations.
const COMMAND_OPERATIONS = ["sendCommand", "cancelCommand", "createCampaign", "cancelCampaign"];

export interface Session {
  caller: string;
  role: string;
  /** The pattern of the only devices that the token can reach. */
  devices: string | null;
  /** The only commands that the token can send. */
  commands?: string[];
  operations: Set<string>;
}

interface OpenApi {
  paths: Record<string, Record<string, { operationId: string; "x-role": string }>>;
}

export const session = new Store<Session | null>(null);

export function may(operation: string): boolean {
  return session.value?.operations.has(operation) ?? false;
}

async function loadSession(): Promise<Session> {
  const identity = await get<Omit<Session, "operations">>(path("identity"));
  const { paths } = await get<OpenApi>(path("openapi.json"));
  const rank = ROLES.indexOf(identity.commands ? "viewer" : identity.role);
  const operations = Object.entries(paths)
    .filter(([url]) => identity.devices === null || /^\/v1\/(devices|clients)\/\{/.test(url))
    .flatMap(([, methods]) => Object.values(methods))
    .filter(
      (each) =>
        ROLES.indexOf(each["x-role"]) <= rank ||
        (identity.commands && COMMAND_OPERATIONS.includes(each.operationId)),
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

export function logOut(): void {
  if (renewer.value) askForPersonNextTime();
  void endLogin().then((fault) => {
    if (!fault || token.value) return;
    rejection.set(`You have logged out, but your token stays valid until it expires: ${fault}`);
  });
  endSession();
}

function endSession(): void {
  void endLogin();
  for (const storage of [localStorage, sessionStorage]) {
    if (storage.getItem(KEY) === token.value) storage.removeItem(KEY);
  }
  token.set("");
  forgetAllDrafts();
  session.set(null);
}

rejection.listeners.add((reason) => reason && endSession());

/**
 * Returns the stored token, or the one of a link #/login?token=... The link works only on loopback,
 * so that nobody is taught to pass tokens around in URLs.
 */
export function takeKnownToken(): { secret: string; remember: boolean } | null {
  if (route.value.path[0] === "login") {
    const secret = route.value.query.get("token");
    replaceAddress("#/");
    const isLoopback = ["127.0.0.1", "localhost", "[::1]"].includes(location.hostname);
    if (secret && isLoopback) return { secret, remember: false };
  }
  const ofTab = sessionStorage.getItem(KEY);
  const secret = ofTab ?? localStorage.getItem(KEY);
  return secret === null ? null : { secret, remember: ofTab === null };
}
