// The secrets of a new token, which the broker sends only once.
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Schema } from "../../api/types";
import "./NewSecret.css";

/** Only its button closes it. The secret has the focus, so that a second Enter does not. */
export function NewSecret(props: { of: Schema<"NewToken">; onDone: () => void }): VNode {
  const { name, token, aws_access_key_id, aws_secret_access_key } = props.of;
  const dialog = useRef<HTMLDialogElement>(null);
  const show = () => dialog.current?.showModal();
  useLayoutEffect(show, []);
  return (
    <dialog ref={dialog} class="new-secret" aria-label="Copy the token now" onClose={show}>
      <div class="stack">
        <h2>Copy the token now</h2>
        <p>
          The token <bdi>{name}</bdi> is not shown again.
        </p>
        <pre tabIndex={0}>{token}</pre>
        {aws_secret_access_key && (
          <>
            <p>
              The secret of its AWS access key <code>{aws_access_key_id}</code>:
            </p>
            <pre tabIndex={0}>{aws_secret_access_key}</pre>
          </>
        )}
        <div class="row end">
          <button type="button" class="primary" onClick={props.onDone}>
            I have copied it
          </button>
        </div>
      </div>
    </dialog>
  );
}
