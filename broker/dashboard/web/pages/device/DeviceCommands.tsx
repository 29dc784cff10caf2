import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { call, get, path } from "../../api/client";
import { commandJson, FINAL_STATES, newId } from "../../api/commands";
import { useAction, useFields, usePoll } from "../../api/hooks";
import { may, session } from "../../api/session";
import type { Command } from "../../api/types";
import { duration, number, valueText } from "../../ui/format";
import { ExpirySelect, Field, Form } from "../../ui/forms";
import { Badge, Card, Empty, Failure, Time, toneOf, When } from "../../ui/parts";

const SHOWN_MAX = 30;
const USUAL_NAMES = ["unlock", "lock", "honk"];

function isOpen(command: Command): boolean {
  return !FINAL_STATES.includes(command.state);
}

function elapsed(ms: number): string {
  return ms < 1000 ? `${ms} ms` : ms < 60_000 ? `${number(ms / 1000)} s` : duration(ms / 1000);
}

function Timeline({ command, cancel }: { command: Command; cancel: () => void }) {
  return (
    <li class="command">
      <div class="row between">
        <div class="row">
          <strong class="name" title={command.id}>
            {command.name}
          </strong>
          <Badge state={command.state} />
        </div>
        <small class="row">
          <Time at={command.created_at} />
          {isOpen(command) && may("cancelCommand") && (
            <button type="button" onClick={cancel}>
              Cancel
            </button>
          )}
        </small>
      </div>
      <ol class="timeline">
        {command.states.map(({ state, at }) => (
          <li key={state} class={toneOf(state)}>
            {state}
            <small>{elapsed(Math.max(0, at - command.created_at))}</small>
          </li>
        ))}
      </ol>
      {command.payload !== null && (
        <p class="detail">
          Payload <code>{valueText(command.payload)}</code>
        </p>
      )}
      {command.result !== null && (
        <p class="detail">
          Result <code>{valueText(command.result)}</code>
        </p>
      )}
      {command.state === "queued" && (
        <p class="detail">
          Stored. It is sent when the device is online and subscribed with QoS 1.
        </p>
      )}
    </li>
  );
}

function SendForm(props: { id: string; names: string[]; onSent: () => void }) {
  const { values, set, bind } = useFields({ name: "", payload: "", expires: "60" });
  const action = useAction();
  // After an error the command may have been stored, so the same input keeps its id.
  const attempt = useRef({ input: "", id: "" });
  const send = async () => {
    const input = JSON.stringify(values);
    if (attempt.current.input !== input) attempt.current = { input, id: newId() };
    const fields = { id: attempt.current.id, name: values.name, expires_s: Number(values.expires) };
    await call(
      "POST",
      path(["devices", props.id, "commands"]),
      commandJson(fields, values.payload),
    );
    attempt.current.input = "";
    props.onSent();
  };
  return (
    <div class="body divided">
      <Form onSubmit={() => action.run(send)}>
        <div class="row" role="group" aria-label="Suggested commands">
          {props.names.map((name) => (
            <button
              key={name}
              type="button"
              class="chip"
              aria-pressed={name === values.name}
              onClick={() => set({ name })}
            >
              <span class="name">{name}</span>
            </button>
          ))}
        </div>
        <div class="inline-fields">
          <Field label="Command">
            <input required {...bind("name")} />
          </Field>
          <Field label="Payload">
            <input class="mono" placeholder="optional JSON" {...bind("payload")} />
          </Field>
          <ExpirySelect {...bind("expires")} />
          <button class="primary" disabled={action.busy}>
            Send
          </button>
        </div>
        <Failure error={action.error} />
      </Form>
    </div>
  );
}

/** Newest first. After the first call it asks only for the time of those that are shown. */
async function loadCommands(id: string, shown?: Command[]): Promise<Command[]> {
  const since = shown?.length === SHOWN_MAX ? shown.at(-1)?.created_at : undefined;
  const url = (query = {}) => path(["devices", id, "commands"], query);
  type Page = { commands: Command[]; next?: string | null };
  let page = await get<Page>(url({ since }));
  if (page.next) page = await get<Page>(url());
  return page.commands.slice(-SHOWN_MAX).reverse();
}

export function DeviceCommands({ id }: { id: string }): VNode {
  const commands = usePoll<Command[]>(
    id,
    (shown) => loadCommands(id, shown),
    (shown) => (shown.some((each) => isOpen(each) && each.state !== "queued") ? 300 : 1000),
  );
  const action = useAction();
  const cancel = (command: Command) =>
    action.run(() =>
      call("DELETE", path(["devices", id, "commands", command.id])).then(commands.reload),
    );
  const names = new Set([...USUAL_NAMES, ...(commands.data ?? []).map(({ name }) => name)]);
  return (
    <Card title="Commands" flush>
      {may("sendCommand") && (
        <SendForm
          id={id}
          names={session.value?.commands ?? [...names].slice(0, 8)}
          onSent={commands.reload}
        />
      )}
      <Failure error={action.error} />
      <When of={commands}>
        {(list) =>
          list.length === 0 ? (
            <Empty title="No commands yet">
              {may("sendCommand") && "Choose a command and send it. Each step appears here."}
            </Empty>
          ) : (
            <ul class="commands" tabIndex={0} aria-label="Recent commands">
              {list.map((command) => (
                <Timeline key={command.id} command={command} cancel={() => cancel(command)} />
              ))}
            </ul>
          )
        }
      </When>
    </Card>
  );
}
