// The bans of a client: showing and removing them, and banning its id.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, get, path } from "../../api/client";
import { usePoll, type Loaded } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, Schema } from "../../api/types";
import { clock, count, moment } from "../../ui/format";
import { Check, ConfirmButton, ConfirmDialog, Field } from "../../ui/forms";
import { Lifetime } from "../../ui/Lifetime";
import { Message } from "../../ui/Message";
import { Note } from "../../ui/parts";

const DEFAULT_LIFETIME_S = 3600;

type Ban = Schema<"Ban">;

export interface Bans {
  bans: Ban[];
  /** The broker's description, for a token that cannot list the bans. */
  explain?: string | null;
}

/** No route returns one ban, so this reads the sorted list from just before the value. */
async function findBan(kind: string, value: string): Promise<Ban[]> {
  const prefix = `${kind}/${[...value].slice(0, -1).join("")}`;
  for (let after: string | undefined = prefix; after?.startsWith(prefix);) {
    const page: Schema<"Bans"> = await get(path("bans", { after }));
    const found = page.bans.filter((ban) => ban.kind === kind && ban.value === value);
    if (found.length > 0) return found;
    after = page.next;
  }
  return [];
}

async function loadBans(id: string, user?: string | null): Promise<Bans> {
  if (!may("listBans"))
    return { bans: [], ...(await get<Schema<"ClientBan">>(path(["clients", id, "ban"]))) };
  const found = await Promise.all([findBan("client", id), user ? findBan("user", user) : []]);
  return { bans: found.flat() };
}

export function useBans(id: string, user?: string | null): Loaded<Bans> {
  const key = may("getClientBan") ? JSON.stringify([id, user]) : null;
  return usePoll<Bans>(key, () => loadBans(id, user), 5000);
}

/** Returns a sentence about the ban that keeps the device from connecting, if it has one. */
export function describeBan(data?: Bans): string | undefined {
  const [ban] = data?.bans ?? [];
  if (!ban) return data?.explain ?? undefined;
  return `It cannot connect, because its ${nounOf(ban)} is banned until ${endOf(ban)}.`;
}

export function nounOf({ kind }: Ban): string {
  return kind === "client" ? "client id" : kind;
}

function endOf({ expires_at }: Ban): string {
  return expires_at ? moment(expires_at) : "the ban is removed";
}

/** Gets a sentence that reports the change. It is true only while `ban`, if any, is in force. */
type OnDone = (outcome: string, ban?: Ban) => void;

export function RemoveBan({ ban, onDone }: { ban: Ban; onDone: OnDone }): VNode {
  const remove = async () => {
    await call("DELETE", path(["bans", ban.kind, ban.value]));
    onDone(`The ban was removed at ${clock(Date.now())}.`);
  };
  return (
    <ConfirmButton title="Remove this ban?" verb="Remove ban" work={remove}>
      {ban.kind === "client" ? "The client" : `Every client of the ${ban.kind}`}{" "}
      <code>{ban.value}</code> can then connect, unless another ban matches it.
    </ConfirmButton>
  );
}

export function BanNotes({ data, onDone }: { data?: Bans; onDone: OnDone }): VNode {
  return (
    <>
      {data?.explain && (
        <Note tone="warn">
          <Message text={data.explain} />
        </Note>
      )}
      {data?.bans.map((ban) => (
        <Note key={ban.kind} tone="warn">
          <div class="row between">
            <div>
              <strong>
                The {nounOf(ban)} <bdi>{ban.value}</bdi> is banned
              </strong>{" "}
              until {endOf(ban)}.
              {ban.only_user && (
                <p>
                  The ban applies only to the user <bdi>{ban.only_user}</bdi>.
                </p>
              )}
              {ban.reason_text && (
                <p>
                  Reason: <bdi>{ban.reason_text}</bdi>
                </p>
              )}
            </div>
            {may("deleteBan") && <RemoveBan ban={ban} onDone={onDone} />}
          </div>
        </Note>
      ))}
    </>
  );
}

/** Returns 0 for a ban without an end. */
function secondsLeft({ expires_at }: Ban): number {
  return expires_at ? Math.max(1, Math.round((expires_at - Date.now()) / 1000)) : 0;
}

export function BanDialog(props: {
  id: string;
  device?: Device;
  /** Missing while they are unknown. */
  bans?: Ban[];
  onDone: OnDone;
  onClose: () => void;
}): VNode {
  const { id, device } = props;
  const earlier = props.bans?.find(({ kind }) => kind === "client");
  const [seconds, setSeconds] = useState(DEFAULT_LIFETIME_S);
  const [keepsEnd, setKeepsEnd] = useState(true);
  const [typedReason, setReason] = useState<string>();
  const reason = typedReason ?? earlier?.reason_text ?? "";
  const kept = keepsEnd ? earlier : undefined;
  const ban = async () => {
    const expires_s = kept ? secondsLeft(kept) : seconds;
    const answer = await call<Ban>("PUT", path(["bans", "client", id]), {
      reason_text: reason.trim() || undefined,
      expires_s: expires_s || undefined,
    });
    const ended = answer.uncounted?.length
      ? ""
      : ` It ended ${count(answer.connections ?? 0, "connection")}.`;
    props.onDone("The ban is stored." + ended, answer);
  };
  return (
    <ConfirmDialog
      title="Ban this client?"
      verb="Ban"
      isDestructive
      isIncomplete={!props.bans}
      work={ban}
      onClose={props.onClose}
    >
      <div class="stack">
        <p>
          The client <code>{id}</code> is disconnected, and cannot connect until the ban ends. Its
          session and data are kept.
          {earlier && " This replaces its present ban."}
        </p>
        {device?.gateway && (
          <Note tone="warn">
            This device reports through <bdi>{device.gateway}</bdi>. Only a ban of that gateway
            stops its reports.
          </Note>
        )}
        {earlier && (
          <Check
            label={`Keep its end: ${earlier.expires_at ? moment(earlier.expires_at) : "never"}`}
            on={keepsEnd}
            set={setKeepsEnd}
          />
        )}
        {!kept && (
          <Lifetime
            name="expires_s"
            label="Ends after (empty for never)"
            seconds={seconds}
            set={setSeconds}
            optional
          />
        )}
        <Field label="Reason" hint="Optional. The client is not told.">
          <input
            autocomplete="off"
            maxLength={200}
            name="reason_text"
            value={reason}
            onInput={(event) => setReason(event.currentTarget.value)}
          />
        </Field>
      </div>
    </ConfirmDialog>
  );
}
