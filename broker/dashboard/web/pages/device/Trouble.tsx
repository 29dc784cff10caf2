// Why a device is not reliably there: its reconnects, its refused connections, or a mistyped id.
import type { VNode } from "preact";
import { call, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, Schema } from "../../api/types";
import { moment, number } from "../../ui/format";
import { Message } from "../../ui/Message";
import { DeviceLink, Note, Time } from "../../ui/parts";

/** All of these are hints, so a failure to load them is not reported. */
function useHint<T>(url: string | null, pause: number): T | null | undefined {
  return usePoll(url, () => call<T>("GET", url ?? "").catch(() => null), pause).data;
}

export function Flapping({ id }: { id: string }): VNode | null {
  const url = may("getFlapping") ? path(["clients", id, "flapping"]) : null;
  const flapping = useHint<Schema<"ClientFlapping">>(url, 3000)?.flapping;
  if (!flapping) return null;
  return (
    <Note tone="warn">
      <strong>This device keeps reconnecting</strong>, most recently <Time at={flapping.last_at} />.{" "}
      <Message text={flapping.explain} />
    </Note>
  );
}

export function LastRefusal({ id, device }: { id: string; device?: Device }): VNode | null {
  const url = may("getRefusal") ? path(["clients", id, "refusal"]) : null;
  const refusal = useHint<Schema<"LastRefusal">>(url, 3000)?.refusal;
  if (!refusal) return null;
  const { at, cause, address, user, count } = refusal;
  const hasConnectedSince = at < (device?.connected_at ?? 0);
  return (
    <Note tone={hasConnectedSince ? "plain" : "warn"}>
      <strong>A connection with this id was refused</strong> at {moment(at)}. The reason then:{" "}
      <bdi>
        <Message text={cause} />
      </bdi>
      <p>
        From {address}
        {user && (
          <>
            {" "}
            as user <bdi>{user}</bdi>
          </>
        )}
        ; {number(count)} in all.
        {hasConnectedSince && " The device has connected since."}
      </p>
    </Note>
  );
}

export function NearDevices({ id }: { id: string }): VNode | null {
  const url = may("listDevices") ? path("devices", { near: id, limit: 500 }) : null;
  const near = useHint<Schema<"Devices">>(url, Infinity)?.devices ?? [];
  const inOtherCase = near.filter((each) => each.id.toLowerCase() === id.toLowerCase());
  const devices = inOtherCase.length > 0 ? inOtherCase : near.slice(0, 5);
  if (devices.length === 0) return null;
  return (
    <div class="card body row">
      Did you mean
      {devices.map((each) => (
        <DeviceLink key={each.id} id={each.id} />
      ))}
    </div>
  );
}
