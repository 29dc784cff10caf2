import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { getOrNull, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, DeviceState } from "../../api/types";
import { lastAddress, useParameter } from "../../router";
import { moment, words } from "../../ui/format";
import { useDeviceName } from "../../ui/names";
import { DeviceLink, Empty, Facts, PageHead, PresenceBadge, Time, When } from "../../ui/parts";
import { OpenAlerts } from "../alerts/OpenAlerts";
import { Events, Trips } from "./Activity";
import { Delivery } from "./Delivery";
import { DeviceCommands } from "./DeviceCommands";
import { DeviceTags } from "./DeviceTags";
import { Distance } from "./Distance";
import { Erase, ErasureResult, type Erasure } from "./Erase";
import { Location } from "./Location";
import { OpenTrips } from "./OpenTrips";
import { Presence } from "./Presence";
import { DEFAULT_RANGE, RangePicker, timesOf } from "./range";
import { Signals } from "./Signals";
import { State } from "./State";
import { LastRefusal, NearDevices } from "./Trouble";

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
  const name = useDeviceName(device.id, device.tags);
  const reason = device.disconnect_reason;
  const isLorawan = device.protocol === "lorawan";
  const mqtt = isLorawan ? null : device.protocol;
  return (
    <>
      <div class="card body">
        <Facts
          rows={[
            ["Id", name === device.id ? null : <bdi>{device.id}</bdi>],
            ["Connected", isLorawan ? null : <Time at={device.connected_at} />],
            ["Last seen", device.connected ? "now" : <Time at={device.last_seen} />],
            ["Disconnected by", reason && words(reason)],
            ["Gateway", device.gateway && <DeviceLink id={device.gateway} />],
            ["Address", device.address],
            ["MQTT", mqtt],
            ["User", mqtt && (device.identity ?? "anonymous")],
            ["Node", device.node],
          ]}
        />
      </div>
      <OpenAlerts limit={10} device={device.id} />
      <OpenTrips id={device.id} />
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
        <DeviceCommands id={device.id} usual={device.mapped_commands} />
      </div>
      <Distance id={device.id} range={trip || range} />
      <div class="columns activity">
        <Trips id={device.id} range={range} chosen={trip} choose={setTrip} />
        <Events id={device.id} range={range} />
      </div>
      <Signals id={device.id} range={trip || range} state={state} />
      <div class="columns">
        <State id={device.id} state={state} />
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
  const [erasures, setErasures] = useState<Erasure[]>([]);
  const erasure = erasures.at(-1);
  const device = loaded.data?.device;
  const name = useDeviceName(id, device?.tags ?? {});
  return (
    <>
      <PageHead
        title={name}
        parent={["Fleet", lastAddress("fleet")]}
        badge={device && <PresenceBadge device={device} />}
      >
        {may("eraseDevice") && (
          <Erase id={id} onErased={(next) => setErasures([...erasures, next])} />
        )}
      </PageHead>
      {erasure && <ErasureResult {...erasure} />}
      <LastRefusal id={id} device={device} />
      <When of={loaded}>
        {(data) =>
          data ? (
            <Details key={erasures.length} {...data} />
          ) : (
            <>
              <Empty title="Unknown device">It has never connected, or has been forgotten.</Empty>
              <NearDevices id={id} />
            </>
          )
        }
      </When>
    </>
  );
}
