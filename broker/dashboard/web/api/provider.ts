// Single sign-on. The broker talks to the identity provider; see broker/api/login. This keeps the
// state of a login, so that any node can continue it.
import { replaceAddress } from "../router";
import { ApiError, callLogin, rejection, renewer, token } from "./client";

const LOGIN = "naru.login";
const ATTEMPT = "naru.attempt";
const ASK_AGAIN = "naru.ask-again";
const RETRY_MS = 10_000;
const HANDOVER_MS = 1000;

/** The identity provider, or an empty string without single sign-on. */
export const issuer =
  document.querySelector<HTMLMetaElement>('meta[name="oidc-issuer"]')?.content ?? "";

interface Grant {
  token: string;
  refresh_token: string;
  expires_in_ms: number;
  role: string;
}

interface StoredLogin extends Grant {
  renew_at: number;
  /** This token and those that it has replaced, while they are valid. A logout ends them all. */
  issued?: { token: string; until: number }[];
}

/** What a tab must remember while it is at the provider. */
interface Attempt {
  state: string;
  nonce: string;
  verifier: string;
  can_add_offline: boolean;
  remember: boolean;
  back: string;
}

/** A duplicated tab has a copy of the login, whose refresh token another tab may use up or end. */
type News = { replaces: string } & ({ grant: Grant } | { reason: string });
const tabs = new BroadcastChannel(LOGIN);

function read<T>(storage: Storage, key: string): T | null {
  try {
    return JSON.parse(storage.getItem(key) ?? "null") as T | null;
  } catch {
    return null;
  }
}

function store(
  storage: Storage,
  grant: Grant,
  old = read<StoredLogin>(storage, LOGIN),
): StoredLogin {
  const now = Date.now();
  const issued = (old?.issued ?? []).filter((each) => each.until > now);
  issued.push({ token: grant.token, until: now + grant.expires_in_ms });
  const login = { ...grant, renew_at: now + 0.75 * grant.expires_in_ms, issued };
  storage.setItem(LOGIN, JSON.stringify(login));
  return login;
}

function storageOfLogin(): Storage | undefined {
  return [sessionStorage, localStorage].find((each) => each.getItem(LOGIN) !== null);
}

/** An earlier person's login must not resume once a later one has ended. */
export function forgetLogin(): void {
  renewer.set(null);
  for (const storage of [sessionStorage, localStorage]) storage.removeItem(LOGIN);
}

function redirectUri(): string {
  return location.origin + location.pathname;
}

/** Leaves for the provider's page. With `offline`, it asks for consent to a refresh token. */
export async function goToProvider(remember: boolean, offline = false): Promise<void> {
  const { url, ...started } = await callLogin<Attempt & { url: string }>("start", {
    redirect_uri: redirectUri(),
    ask_again: localStorage.getItem(ASK_AGAIN) !== null,
    offline,
  });
  const attempt: Attempt = { ...started, remember, back: location.hash };
  sessionStorage.setItem(ATTEMPT, JSON.stringify(attempt));
  location.assign(url);
}

/** The provider would otherwise sign the same person in again, without a question. */
export function askForPersonNextTime(): void {
  localStorage.setItem(ASK_AGAIN, "true");
}

export function isBackFromProvider(): boolean {
  const answer = new URLSearchParams(location.search);
  return issuer !== "" && (answer.has("code") || answer.has("error"));
}

/** Stores the login that the provider's answer in the address stands for. */
export async function finishLogin(): Promise<void> {
  const answer = new URLSearchParams(location.search);
  const attempt = read<Attempt>(sessionStorage, ATTEMPT);
  sessionStorage.removeItem(ATTEMPT);
  history.replaceState(null, "", location.pathname);
  if (!attempt || answer.get("state") !== attempt.state) {
    throw new Error("This answer belongs to no login that was begun in this tab. Sign in again.");
  }
  replaceAddress(attempt.back.startsWith("#/") ? attempt.back : "#/");
  if (answer.has("error")) {
    if (storageOfLogin()) return; // Only the consent to a refresh token was refused.
    const reason = answer.get("error_description") ?? answer.get("error") ?? "";
    throw new Error(`The identity provider has refused the login: ${reason.slice(0, 200)}`);
  }
  const grant = await callLogin<Grant>("finish", {
    code: answer.get("code"),
    iss: answer.get("iss") ?? undefined,
    verifier: attempt.verifier,
    nonce: attempt.nonce,
    redirect_uri: redirectUri(),
  });
  localStorage.removeItem(ASK_AGAIN);
  const storage = attempt.remember ? localStorage : sessionStorage;
  const old = read<StoredLogin>(storage, LOGIN); // As of the step before the consent.
  forgetLogin();
  store(storage, grant, old);
  if (grant.refresh_token === "" && attempt.can_add_offline) {
    await goToProvider(attempt.remember, true);
    await new Promise(() => {}); // The page is being left.
  }
}

export function hasStoredLogin(): boolean {
  return issuer !== "" && storageOfLogin() !== undefined;
}

/** Makes the stored login the credential of all calls, and keeps it valid. */
export function resumeLogin(onNewRole: () => void): void {
  const storage = storageOfLogin() ?? sessionStorage;
  const stored = () => read<StoredLogin>(storage, LOGIN);
  let login = stored();
  let pending: Promise<void> | undefined;

  const end = (reason: string): never => {
    if (renewer.value === own) rejection.set(reason);
    throw new ApiError(401, reason);
  };
  const exchange = async () => {
    let next = stored(); // Another tab may have renewed it, and a refresh token works only once.
    if (!next?.refresh_token) return end("Your login has ended. Sign in again.");
    if (next.token === login?.token || Date.now() >= next.renew_at) {
      const replaces = next.refresh_token;
      const grant = await callLogin<Grant>("refresh", { refresh_token: next.refresh_token }).catch(
        (error: unknown) => {
          const isRefused = error instanceof ApiError && [401, 403].includes(error.status);
          if (isRefused) return end(error.message);
          throw error;
        },
      );
      if (renewer.value !== own) return; // The person has logged out meanwhile.
      next = store(storage, grant);
      tabs.postMessage({ replaces, grant } satisfies News);
    }
    const hasNewRole = next.role !== login?.role;
    login = next;
    token.set(next.token);
    if (hasNewRole) onNewRole();
  };
  // Browsers have locks only on https and on loopback. A tab that waits for the lock could get it
  // before the new refresh token, and would end the login by using the old one. So the lock is held
  // a little longer than the exchange takes.
  const exchangeAlone = () =>
    "locks" in navigator
      ? new Promise<void>((resolve, reject) => {
          const hold = async () => {
            await exchange().then(resolve, reject);
            await new Promise((release) => setTimeout(release, HANDOVER_MS));
          };
          navigator.locks.request(LOGIN, hold).catch(reject);
        })
      : exchange();
  const renew = () => (pending ??= exchangeAlone().finally(() => (pending = undefined)));
  const own = {
    renew,
    renewIfDue() {
      if (!login?.refresh_token || Date.now() < login.renew_at) return;
      login.renew_at = Date.now() + RETRY_MS;
      renew().catch(() => {}); // The old token is still valid.
    },
  };
  token.set(login?.token ?? "");
  renewer.set(own);
}

/** Returns why the token is still valid, or an empty string. The call outlasts the tab. */
async function endToken(bearer: string, refresh_token?: string): Promise<string> {
  const more = { headers: { Authorization: `Bearer ${bearer}` }, keepalive: true };
  try {
    const answer = await callLogin<{ ended?: boolean; reason?: string }>(
      "end",
      { refresh_token },
      more,
    );
    return answer.ended ? "" : (answer.reason ?? "the node runs an earlier release");
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/**
 * Forgets the stored login, if there is one, and ends it at the broker and the provider. Duplicated
 * tabs show `reason`. Returns why a token of it is still valid, or an empty string.
 */
export async function endLogin(reason: string): Promise<string> {
  const storage = storageOfLogin();
  renewer.set(null);
  if (!storage) return "";
  const login = read<StoredLogin>(storage, LOGIN);
  storage.removeItem(LOGIN);
  if (!login) return "";
  if (login.refresh_token)
    tabs.postMessage({ replaces: login.refresh_token, reason } satisfies News);
  const earlier = (login.issued ?? []).filter(
    (each) => each.token !== login.token && each.until > Date.now(),
  );
  const faults = await Promise.all([
    endToken(login.token, login.refresh_token),
    ...earlier.map((each) => endToken(each.token)),
  ]);
  return faults.find(Boolean) ?? "";
}

tabs.onmessage = ({ data }: MessageEvent<News>) => {
  if (read<StoredLogin>(sessionStorage, LOGIN)?.refresh_token !== data.replaces) return;
  if ("grant" in data) store(sessionStorage, data.grant);
  else rejection.set(data.reason);
};

addEventListener("storage", (event) => {
  if (event.key === LOGIN && renewer.value && !storageOfLogin()) {
    rejection.set("Your login has ended in another tab. Sign in again.");
  }
});

// A hidden tab makes no calls, and the provider would end its login as idle.
setInterval(() => renewer.value?.renewIfDue(), RETRY_MS);
