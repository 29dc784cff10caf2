import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { rejection } from "../api/client";
import { useAction, useFields, usePoll } from "../api/hooks";
import { logIn, takeKnownToken } from "../api/session";
import { route } from "../router";
import { useStore } from "../store";
import { Check, Field, Form } from "../ui/forms";
import { Failure } from "../ui/parts";

export function Login(): VNode {
  const [known, setKnown] = useState(takeKnownToken);
  const [remember, setRemember] = useState(false);
  const { values, bind } = useFields({ secret: "" });
  const action = useAction();
  const reason = useStore(rejection);
  const isLink = useStore(route).path[0] === "login";
  useEffect(() => void (isLink && setKnown(takeKnownToken())), [isLink]);
  useEffect(() => void (reason && setKnown(null)), [reason]);
  useEffect(() => void (document.title = "Log in · Naru"), []);
  // Keeps trying a known token while the node is down.
  const resuming = usePoll(
    known?.secret ?? null,
    async () => known && logIn(known.secret, known.remember),
    Infinity,
  );
  if (known && !resuming.error) return <div class="loading" role="status" aria-label="Loading" />;

  const submit = () => {
    setKnown(null);
    action.run(() => logIn(values.secret.trim(), remember));
  };
  return (
    <main class="login">
      <div class="card body stack">
        <h1 class="brand">
          <img src="icon.svg" alt="" /> Naru
        </h1>
        <Form onSubmit={submit}>
          <Field label="API token">
            <input type="password" required autofocus {...bind("secret")} />
          </Field>
          <Check label="Stay logged in on this browser" on={remember} set={setRemember} />
          <Failure
            error={action.error ?? resuming.error ?? (reason ? new Error(reason) : undefined)}
          />
          <button class="primary" disabled={action.busy}>
            Log in
          </button>
        </Form>
        <p class="muted">No token yet? Run this on the broker's machine:</p>
        <pre>naru token create NAME --role operator</pre>
      </div>
      <a class="muted" href="licenses.txt">
        Licenses
      </a>
    </main>
  );
}
