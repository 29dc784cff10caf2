import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, get, isOutage, path } from "../../api/client";
import { FINAL_STATES, newId } from "../../api/commands";
import { findDoubts } from "../../api/doubts";
import { useAction, useHasMoved, usePoll } from "../../api/hooks";
import { may, session } from "../../api/session";
import type { Command, Schema } from "../../api/types";
import { useRemembered } from "../../drafts";
import { duration, exactDuration, number, valueText } from "../../ui/format";
import { ConfirmDialog, Form } from "../../ui/forms";
import { Message } from "../../ui/Message";
import { Badge, Card, Empty, Failure, Note, Time, toneOf, Warnings, When } from "../../ui/parts";
import { useReveal } from "../../ui/reveal";
import { CommandFields, GuardText, useCommandDraft } from "../CommandFields";

const SHOWN_MAX = 30;
// Only a rollout sends this command.
const FIRMWARE_COMMAND = "naru-firmware";
const USUAL_NAMES = ["unlock", "lock", "honk"];

interface History {
  /** Newest first: the newest SHOWN_MAX, and all older ones that are open. */
  shown: Command[];
  /** By name: the newest command of the highest modelRank(). */
  models: Map<string, Command>;
}

function isOpen(command: Command): boolean {
  return !FINAL_STATES.includes(command.state);
}

function wasSent({ state, states }: Command): boolean {
  return states.some((each) => each.state !== "queued" && each.state !== state);
}

function wasWithdrawnLate(command: Command): boolean {
  return wasSent(command) && ["cancelled", "superseded"].includes(command.state);
}

/** Leaves out a name that was rejected and has never succeeded, unless a guard was the cause. */
function namesToSuggest(commands: Command[]): string[] {
  const namesOf = (test: (each: Command) => boolean) =>
    commands.filter(test).map(({ name }) => name);
  const rejected = namesOf((each) => each.state === "rejected" && (wasSent(each) || !each.guard));
  const succeeded = namesOf(({ state }) => state === "succeeded");
  return namesOf(
    ({ name }) =>
      name !== FIRMWARE_COMMAND && (succeeded.includes(name) || !rejected.includes(name)),
  );
}

function elapsed(ms: number): string {
  return ms < 1000 ? `${ms} ms` : ms < 60_000 ? `${number(ms / 1000)} s` : duration(ms / 1000);
}

function termsOf({ sender, group, created_at, expires_at }: Command): string {
  const expiry = exactDuration(Math.max(1, Math.round((expires_at - created_at) / 1000)));
  return [sender && `Sent by ${sender}`, group && `Group ${group}`, `Expiry ${expiry}`]
    .filter(Boolean)
    .join(" · ");
}

/** A list has only the general reason. A failure to load more is left to that list to report. */
function QueuedReason({ command, obstacle }: { command: Command; obstacle?: string }) {
  const url = path(["devices", command.device, "commands", command.id]);
  const exact = usePoll(
    `${url} ${command.reason_code ?? ""}`,
    () => get<Command>(url).catch(() => null),
    10_000,
  );
  const reason = (exact.data ?? command).queued_reason;
  return (
    <p class="detail">
      {command.state === "queued" && "Stored."} {reason && <Message text={reason} />}{" "}
      {obstacle && (
        <strong>
          <Message text={obstacle} />
        </strong>
      )}
    </p>
  );
}

function Timeline(props: {
  command: Command;
  obstacle?: string;
  isJustSent: boolean;
  hasMoved: boolean;
  cancel: () => void;
}) {
  const { command, hasMoved, cancel } = props;
  const item = useReveal<HTMLLIElement>(props.isJustSent);
  return (
    <li ref={item} class="command">
      <div class="row between">
        <div class="row">
          <strong class="name" title={command.id}>
            {command.name}
          </strong>
          <Badge state={command.state} />
          {command.reason_code && <code>{command.reason_code}</code>}
        </div>
        <small class="row">
          <Time at={command.created_at} />
          {isOpen(command) && may("cancelCommand") && (
            <button type="button" disabled={hasMoved} onClick={cancel}>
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
      {command.guard && (
        <p class="detail">
          Guard <GuardText guard={command.guard} />
        </p>
      )}
      <p class="detail">{termsOf(command)}</p>
      {command.result !== null && (
        <p class="detail">
          Result <code>{valueText(command.result)}</code>
        </p>
      )}
      {wasWithdrawnLate(command) && (
        <Note tone="warn">The command was already sent, so the device may still carry it out.</Note>
      )}
      {(command.state === "queued" || command.queued_reason) && (
        <QueuedReason command={command} obstacle={props.obstacle} />
      )}
    </li>
  );
}

/** `isListed` is true once the device's commands include the one whose request has failed. */
function SendFailure({ error, isListed }: { error: Error; isListed: boolean }) {
  const box = useReveal<HTMLDivElement>(error);
  const mayBeStored = isOutage(error) && error.status !== 429;
  if (mayBeStored && isListed) return null;
  return (
    <div ref={box}>
      <Note tone="bad">
        <Message text={error.message} />
        {mayBeStored && (
          <p>
            <strong>The command may have been sent.</strong> It is safe to press Send again: with
            the same input, no second command is created.
          </p>
        )}
      </Note>
    </div>
  );
}

function SendForm(props: {
  id: string;
  usual?: string[];
  history?: History;
  onSent: (id: string) => void;
}) {
  const { history, usual = USUAL_NAMES } = props;
  const draft = useCommandDraft("60", history?.models);
  const action = useAction();
  // Nothing is suggested before the guards of earlier commands are known.
  const used = new Set([...usual, ...namesToSuggest(history?.shown ?? [])]);
  const names = history ? (session.value?.commands ?? [...used].slice(0, 8)) : [];
  // After an error the command may have been stored, so the same input keeps its id.
  const [attempt, setAttempt] = useRemembered("attempt", { input: "", id: "" });
  const [doubted, setDoubted] = useState<{
    guard: string;
    doubts: string[];
    send: () => Promise<void>;
  }>();
  const send = async () => {
    const input = draft.json();
    const isRepeat = attempt.input === input;
    const id = isRepeat ? attempt.id : newId();
    setAttempt(() => ({ input, id }));
    const url = path(["devices", props.id, "commands"]);
    const command = await call<Command>("POST", url, draft.json(id));
    setAttempt(() => ({ input: "", id: "" }));
    draft.markSent();
    props.onSent(id);
    if (isRepeat && !isOpen(command)) {
      throw new Error(
        `The earlier attempt was stored, and has ended as ${command.state}. Press Send for a new command.`,
      );
    }
  };
  const submit = async () => {
    const guard = draft.values.condition;
    const doubts = await findDoubts(guard);
    if (doubts.length > 0) setDoubted({ guard, doubts, send });
    else await send();
  };
  return (
    <div class="body divided">
      <Form onSubmit={() => action.run(submit)}>
        <div class="row" role="group" aria-label="Suggested commands">
          {names.map((name) => (
            <button
              key={name}
              type="button"
              class="chip"
              aria-pressed={name === draft.values.name}
              onClick={() => draft.rename(name)}
            >
              <span class="name">{name}</span>
            </button>
          ))}
        </div>
        <CommandFields draft={draft} />
        <div class="row">
          <button class="primary" disabled={action.busy}>
            Send
          </button>
        </div>
        {action.error && (
          <SendFailure
            error={action.error}
            isListed={history?.shown.some(({ id }) => id === attempt.id) ?? false}
          />
        )}
      </Form>
      {doubted && (
        <ConfirmDialog
          title="Is this guard right?"
          verb="Send anyway"
          isDestructive
          // The dialog closes at once, so that a retry goes through the form and keeps its id.
          work={() => Promise.resolve(action.run(doubted.send))}
          onClose={() => setDoubted(undefined)}
        >
          <div class="stack">
            <code>{doubted.guard}</code>
            <Warnings texts={doubted.doubts} />
          </div>
        </ConfirmDialog>
      )}
    </div>
  );
}

/** The guard of a cancelled command may be mistyped, but it is a safer suggestion than none. */
function modelRank(command?: Command): number {
  if (!command?.guard) return 0;
  return command.state === "cancelled" ? 1 : 2;
}

/** After the first call it asks only for the time of the commands that are shown. */
async function loadCommands(id: string, known?: History): Promise<History> {
  const since =
    known && known.shown.length >= SHOWN_MAX ? known.shown.at(-1)?.created_at : undefined;
  const url = (query = {}) => path(["devices", id, "commands"], query);
  let page = await get<Schema<"Commands">>(url({ since }));
  if (page.next) page = await get<Schema<"Commands">>(url());
  const models = new Map(known?.models);
  for (const each of page.commands) {
    const model = models.get(each.name);
    if (modelRank(each) >= modelRank(model)) models.set(each.name, each);
    else if (each.id === model?.id) return loadCommands(id); // The model has been cancelled.
  }
  const shown = page.commands.reverse().filter((each, age) => age < SHOWN_MAX || isOpen(each));
  return { shown, models };
}

/** `usual` has the names to offer before any command was sent. `obstacle` keeps it from connecting. */
export function DeviceCommands(props: { id: string; usual?: string[]; obstacle?: string }): VNode {
  const { id, usual, obstacle } = props;
  const commands = usePoll<History>(
    id,
    (_read, known) => loadCommands(id, known),
    ({ shown }) => (shown.some((each) => isOpen(each) && each.state !== "queued") ? 300 : 1000),
  );
  const action = useAction();
  const [sentId, setSentId] = useState("");
  const onSent = (commandId: string) => {
    setSentId(commandId);
    commands.reload();
  };
  const hasMoved = useHasMoved(commands.data?.shown.map((each) => each.id));
  const cancel = (command: Command) =>
    action.run(() =>
      call("DELETE", path(["devices", id, "commands", command.id])).then(commands.reload),
    );
  return (
    <Card title="Commands" flush>
      {may("sendCommand") && (
        <SendForm id={id} usual={usual} history={commands.data} onSent={onSent} />
      )}
      <Failure error={action.error} />
      <When of={commands}>
        {({ shown: list }) =>
          list.length === 0 ? (
            <Empty title="No commands yet">
              {may("sendCommand") && "Choose a command and send it. Each step appears here."}
            </Empty>
          ) : (
            <ul class="commands" tabIndex={0} aria-label="Recent commands">
              {list.map((command, row) => (
                <Timeline
                  key={command.id}
                  command={command}
                  obstacle={obstacle}
                  isJustSent={command.id === sentId}
                  hasMoved={hasMoved(row)}
                  cancel={() => cancel(command)}
                />
              ))}
              {list.length >= SHOWN_MAX && (
                <li class="pager muted">Older commands that have ended are not shown.</li>
              )}
            </ul>
          )
        }
      </When>
    </Card>
  );
}
