import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { getOrNull, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, DeviceState } from "../../api/types";
import { VehicleMap } from "../../map/VehicleMap";
import { href } from "../../router";
import { leaves, valueText, words } from "../../ui/format";
import {
  Badge,
  Card,
  Empty,
  Facts,
  PageHead,
  PresenceBadge,
  Table,
  Time,
  When,
} from "../../ui/parts";
import { DeviceCommands } from "./DeviceCommands";
import { Delivery } from "./Delivery";
import { Presence } from "./Presence";
import { Signals } from "./Signals";

function Location({ device }: { device: Device }) {
  const { id, connected, position } = device;
  const vehicles = useMemo(
    () => (position ? [{ id, connected, ...position }] : []),
    [id, connected, position],
  );
  const coordinates = position && (
    <small>
      <a
        href={`https://www.openstreetmap.org/?mlat=${position.lat}&mlon=${position.lon}&zoom=17`}
        title="Open in OpenStreetMap"
        target="_blank"
        rel="noreferrer"
      >
        {position.lat.toFixed(5)}, {position.lon.toFixed(5)} ↗
      </a>{" "}
      · <Time at={position.at} />
    </small>
  );
  return (
    <Card title="Position" tools={coordinates} flush>
      {position ? (
        <VehicleMap vehicles={vehicles} follows />
      ) : (
        <Empty title="No position">
          The device has not reported <code>lat</code> and <code>lon</code>.
        </Empty>
      )}
    </Card>
  );
}

function StateTable({ state }: { state: DeviceState }) {
  const reported = new Map(leaves(state.reported));
  const desired = new Map(leaves(state.desired));
  const pending = new Map(leaves(state.delta));
  const times = new Map(leaves(state.metadata.reported));
  const names = [...new Set([...reported.keys(), ...desired.keys()])].sort();
  if (names.length === 0) {
    return (
      <Empty title="Nothing reported">
        A rule with <code>to $state</code> merges the device's telemetry into its state.
      </Empty>
    );
  }
  const hasDesired = desired.size > 0;
  return (
    <Table columns={["Field", "Reported", ...(hasDesired ? ["Desired"] : []), "Updated"]}>
      {names.map((name) => (
        <tr key={name}>
          <td class="text">{name}</td>
          <td class="text mono">{valueText(reported.get(name) ?? "")}</td>
          {hasDesired && (
            <td class="text mono">
              {valueText(desired.get(name) ?? "")}{" "}
              {pending.has(name) && <Badge state="pending" tone="warn" />}
            </td>
          )}
          <td class="muted">
            <Time at={Number(times.get(name))} />
          </td>
        </tr>
      ))}
    </Table>
  );
}

async function load(id: string): Promise<{ device: Device; state: DeviceState } | null> {
  const [device, state] = await Promise.all([
    getOrNull<Device>(path(["devices", id])),
    getOrNull<DeviceState>(path(["devices", id, "state"])),
  ]);
  return device && state && { device, state };
}

function Details({ device, state }: { device: Device; state: DeviceState }) {
  const reason = device.disconnect_reason;
  const isLorawan = device.protocol === "lorawan";
  const mqtt = isLorawan ? null : device.protocol;
  return (
    <>
      <div class="card body">
        <Facts
          rows={[
            ["Connected", isLorawan ? null : <Time at={device.connected_at} />],
            ["Last seen", device.connected ? "now" : <Time at={device.last_seen} />],
            ["Disconnected by", reason && words(reason)],
            ["Address", device.address],
            ["MQTT", mqtt],
            ["User", mqtt && (device.identity ?? "anonymous")],
            ["Node", device.node],
          ]}
        />
      </div>
      <div class="columns device">
        <Location device={device} />
        <DeviceCommands id={device.id} />
      </div>
      <Signals id={device.id} state={state} />
      <div class="columns">
        <Card title="State" flush>
          <StateTable state={state} />
        </Card>
        <div class="stack">
          <Delivery id={device.id} />
          {may("readStream") && <Presence id={device.id} />}
        </div>
      </div>
    </>
  );
}

export function DevicePage({ id }: { id: string }): VNode {
  const loaded = usePoll(id, () => load(id), 900);
  const device = loaded.data?.device;
  return (
    <>
      <PageHead
        title={id}
        parent={["Fleet", href("fleet")]}
        badge={device && <PresenceBadge device={device} />}
      />
      <When of={loaded}>
        {(data) =>
          data ? (
            <Details {...data} />
          ) : (
            <Empty title="Unknown device">It has never connected, or has been forgotten.</Empty>
          )
        }
      </When>
    </>
  );
}
