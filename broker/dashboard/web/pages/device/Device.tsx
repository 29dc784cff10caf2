import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { getOrNull, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, DeviceState } from "../../api/types";
import { href, useParameter } from "../../router";
import { leaves, moment, valueText, words } from "../../ui/format";
import {
  Badge,
  Card,
  Empty,
  Facts,
  Note,
  PageHead,
  PresenceBadge,
  Table,
  Time,
  When,
} from "../../ui/parts";
import { OpenAlerts } from "../alerts/OpenAlerts";
import { Events, Trips } from "./Activity";
import { DeviceCommands } from "./DeviceCommands";
import { Delivery } from "./Delivery";
import { DeviceTags } from "./DeviceTags";
import { Erase } from "./Erase";
import { Location } from "./Location";
import { Presence } from "./Presence";
import { DEFAULT_RANGE, RangePicker, timesOf } from "./range";
import { Signals } from "./Signals";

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
  const [range, setRange] = useParameter("range", DEFAULT_RANGE);
  const [trip, setTrip] = useParameter("trip");
  const chooseRange = (chosen: string) => {
    setTrip("");
    setRange(chosen);
  };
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
      <OpenAlerts limit={10} device={device.id} />
      <div class="row">
        <RangePicker range={range} set={chooseRange} />
        {trip && (
          <button
            type="button"
            class="chip"
            aria-pressed
            title="Show the whole range"
            onClick={() => setTrip("")}
          >
            Trip of {moment(timesOf(trip).from)} ×
          </button>
        )}
      </div>
      <div class="columns device">
        <Location device={device} range={trip || range} />
        <DeviceCommands id={device.id} />
      </div>
      <div class="columns activity">
        <Trips id={device.id} range={range} chosen={trip} choose={setTrip} />
        <Events id={device.id} range={range} />
      </div>
      <Signals id={device.id} range={trip || range} state={state} />
      <div class="columns">
        <Card title="State" flush>
          <StateTable state={state} />
        </Card>
        <div class="stack">
          <DeviceTags id={device.id} />
          <Delivery id={device.id} />
          {may("readStream") && <Presence id={device.id} />}
        </div>
      </div>
    </>
  );
}

export function DevicePage({ id }: { id: string }): VNode {
  const loaded = usePoll(id, () => load(id), 900);
  // Each erasure starts the cards over, so that none keeps erased values.
  const [erasures, setErasures] = useState(0);
  const device = loaded.data?.device;
  return (
    <>
      <PageHead
        title={id}
        parent={["Fleet", href("fleet")]}
        badge={device && <PresenceBadge device={device} />}
      >
        {may("eraseDevice") && <Erase id={id} onRangeErased={() => setErasures(erasures + 1)} />}
      </PageHead>
      {erasures > 0 && <Note tone="good">The records of that time range are erased.</Note>}
      <When of={loaded}>
        {(data) =>
          data ? (
            <Details key={erasures} {...data} />
          ) : (
            <Empty title="Unknown device">It has never connected, or has been forgotten.</Empty>
          )
        }
      </When>
    </>
  );
}
