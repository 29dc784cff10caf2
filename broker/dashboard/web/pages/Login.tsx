import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ApiError, rejection } from "../api/client";
import { useAction, useFields, usePoll } from "../api/hooks";
import {
  askForPersonNextTime,
  finishLogin,
  goToProvider,
  hasStoredLogin,
  isBackFromProvider,
  issuer,
} from "../api/provider";
import { logIn, logInAsStaff, takeKnownToken } from "../api/session";
import { route } from "../router";
import { useStore } from "../store";
import { Check, Field, Form } from "../ui/forms";
import { Failure } from "../ui/parts";

function Frame({ children }: { children: ComponentChildren }): VNode {
  return (
    <main class="login">
      <div class="card body stack">
        <h1 class="brand">
          <img src="icon.svg" alt="" /> Naru
        </h1>
        {children}
      </div>
      <a class="muted" href="licenses.txt">
        Licenses
      </a>
    </main>
  );
}

function NoAccess({ reason, leave }: { reason: string; leave: () => void }): VNode {
  const action = useAction();
  const signIn = () => {
    askForPersonNextTime();
    action.run(() => goToProvider(false));
  };
  return (
    <Frame>
      <h2>No access</h2>
      <p role="alert">You are signed in, but {reason}.</p>
      <p class="muted">Ask your administrator for access, and then sign in again.</p>
      <Failure error={action.error} />
      <button type="button" class="primary" autofocus disabled={action.busy} onClick={signIn}>
        Sign in again
      </button>
      <button type="button" onClick={leave}>
        Use an API token
      </button>
    </Frame>
  );
}

function LoginForm({ error, onTry }: { error?: Error; onTry: () => void }): VNode {
  const [remember, setRemember] = useState(false);
  const { values, bind } = useFields({ secret: "" });
  const action = useAction();
  const run = (work: () => Promise<void>) => {
    onTry();
    action.run(work);
  };
  return (
    <Frame>
      {issuer && (
        <>
          <button
            type="button"
            class="primary"
            autofocus
            disabled={action.busy}
            onClick={() => run(() => goToProvider(remember))}
          >
            Sign in with {issuer.split("/")[2]}
          </button>
          <p class="muted">Or use an API token.</p>
        </>
      )}
      <Form onSubmit={() => run(() => logIn(values.secret.trim(), remember))}>
        <Field label="API token">
          <input type="password" required autofocus={!issuer} {...bind("secret")} />
        </Field>
        <Check label="Stay logged in on this browser" on={remember} set={setRemember} />
        <Failure error={action.error ?? error} />
        <button class={issuer ? "" : "primary"} disabled={action.busy}>
          Log in
        </button>
      </Form>
      {!issuer && (
        <>
          <p class="muted">No token yet? Run this on the broker's machine:</p>
          <pre>naru token create NAME --role operator</pre>
        </>
      )}
    </Frame>
  );
}

/** Returns how to log in without a question, or null. */
function findKnownLogin(): { key: string; run: () => Promise<void> } | null {
  const known = takeKnownToken();
  if (known) return { key: known.secret, run: () => logIn(known.secret, known.remember) };
  return hasStoredLogin() ? { key: "staff", run: logInAsStaff } : null;
}

export function Login(): VNode {
  const [isFinishing, setFinishing] = useState(isBackFromProvider);
  // A login that has just ended must not give way to another one that the browser has stored.
  const [known, setKnown] = useState(() =>
    isFinishing || rejection.value ? null : findKnownLogin(),
  );
  const [refusal, setRefusal] = useState<Error>();
  const reason = useStore(rejection);
  const isLink = useStore(route).path[0] === "login";
  useEffect(() => void (isLink && setKnown(findKnownLogin())), [isLink]);
  useEffect(() => void (reason && setKnown(null)), [reason]);
  useEffect(() => void (document.title = "Log in · Naru"), []);
  useEffect(() => {
    if (!isFinishing) return;
    void finishLogin()
      .then(() => setKnown({ key: "staff", run: logInAsStaff }), setRefusal)
      .finally(() => setFinishing(false));
  }, [isFinishing]);
  // Keeps trying a known login while the node is down.
  const resuming = usePoll(known?.key ?? null, async () => known?.run(), Infinity);
  if (isFinishing || (known && !resuming.error)) {
    return <div class="loading" role="status" aria-label="Loading" />;
  }
  if (refusal instanceof ApiError && refusal.status === 403) {
    return <NoAccess reason={refusal.message} leave={() => setRefusal(undefined)} />;
  }
  const error = refusal ?? resuming.error ?? (reason ? new Error(reason) : undefined);
  return <LoginForm error={error} onTry={() => setKnown(null)} />;
}
