// The bans of a client: showing and removing them, and banning its id.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, get, path } from "../../api/client";
import { useFields, usePoll, type Loaded } from "../../api/hooks";
import { may } from "../../api/session";
import type { ClusterAnswer, Device } from "../../api/types";
import { count, moment } from "../../ui/format";
import { ConfirmButton, ConfirmDialog, Field } from "../../ui/forms";
import { Lifetime } from "../../ui/Lifetime";
import { Message } from "../../ui/Message";
import { Note } from "../../ui/parts";

const DEFAULT_LIFETIME_S = 3600;

interface Ban {
  kind: string;
  value: string;
  reason_text: string | null;
  expires_at: number | null;
}

export interface Bans {
  bans: Ban[];
  /** The broker's description, for a token that cannot list the bans. */
  explain?: string | null;
}

/** No route returns one ban, so this reads the sorted list from just before the value. */
async function findBan(kind: string, value: string): Promise<Ban[]> {
  const prefix = `${kind}/${[...value].slice(0, -1).join("")}`;
  for (let after: string | null | undefined = prefix; after?.startsWith(prefix);) {
    const page: { bans: Ban[]; next?: string | null } = await get(path("bans", { after }));
    const found = page.bans.filter((ban) => ban.kind === kind && ban.value === value);
    if (found.length > 0) return found;
    after = page.next;
  }
  return [];
}

async function loadBans(id: string, user?: string | null): Promise<Bans> {
  if (!may("listBans")) return { bans: [], ...(await get<object>(path(["clients", id, "ban"]))) };
  const found = await Promise.all([findBan("client", id), user ? findBan("user", user) : []]);
  return { bans: found.flat() };
}

export function useBans(id: string, user?: string | null): Loaded<Bans> {
  return usePoll<Bans>(JSON.stringify([id, user]), () => loadBans(id, user), 5000);
}

/** Returns a sentence about the ban that keeps the device from connecting, if it has one. */
export function describeBan(data?: Bans): string | undefined {
  const [ban] = data?.bans ?? [];
  if (!ban) return data?.explain ?? undefined;
  const subject = ban.kind === "client" ? "client id" : "user";
  return `It cannot connect, because its ${subject} is banned until ${endOf(ban)}.`;
}

function endOf({ expires_at }: Ban): string {
  return expires_at ? moment(expires_at) : "the ban is removed";
}

function describeMissing({ missing = [] }: ClusterAnswer): string {
  return missing.length > 0 ? ` Node ${missing.join(", ")} has not confirmed the change.` : "";
}

/** Gets a sentence that reports the change. */
type OnDone = (outcome: string) => void;

export function BanNotes({ data, onDone }: { data?: Bans; onDone: OnDone }): VNode {
  const remove = async ({ kind, value }: Ban) => {
    const answer = await call<ClusterAnswer>("DELETE", path(["bans", kind, value]));
    onDone("The ban is removed." + describeMissing(answer));
  };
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
                {ban.kind === "client" ? "The client id" : "The user"} <bdi>{ban.value}</bdi> is
                banned
              </strong>{" "}
              until {endOf(ban)}.
              {ban.reason_text && (
                <p>
                  Reason: <bdi>{ban.reason_text}</bdi>
                </p>
              )}
            </div>
            {may("deleteBan") && (
              <ConfirmButton title="Remove this ban?" verb="Remove ban" work={() => remove(ban)}>
                {ban.kind === "client" ? "The client" : "Every client of the user"}{" "}
                <code>{ban.value}</code> can then connect, unless another ban matches it.
              </ConfirmButton>
            )}
          </div>
        </Note>
      ))}
    </>
  );
}

export function BanDialog(props: {
  id: string;
  device?: Device;
  bans?: Ban[];
  onDone: OnDone;
  onClose: () => void;
}): VNode {
  const { id, device } = props;
  const earlier = props.bans?.find(({ kind }) => kind === "client");
  const [seconds, setSeconds] = useState(DEFAULT_LIFETIME_S);
  const { values, bind } = useFields({ reason_text: earlier?.reason_text ?? "" });
  const ban = async () => {
    const answer = await call<ClusterAnswer & { connections: number; uncounted?: number[] }>(
      "PUT",
      path(["bans", "client", id]),
      { reason_text: values.reason_text.trim() || undefined, expires_s: seconds || undefined },
    );
    const ended = answer.uncounted?.length
      ? ""
      : ` It ended ${count(answer.connections, "connection")}.`;
    props.onDone("The ban is stored." + ended + describeMissing(answer));
  };
  return (
    <ConfirmDialog
      title="Ban this client?"
      verb="Ban"
      isDestructive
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
        <Lifetime
          label="Ends after (empty for never)"
          seconds={seconds}
          set={setSeconds}
          optional
        />
        <Field label="Reason" hint="Optional. The client is not told.">
          <input autocomplete="off" maxLength={200} {...bind("reason_text")} />
        </Field>
      </div>
    </ConfirmDialog>
  );
}
