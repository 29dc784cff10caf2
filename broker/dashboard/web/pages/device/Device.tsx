import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { getOrNull, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, DeviceState, TrafficCounts } from "../../api/types";
import { useParameter } from "../../router";
import { Store } from "../../store";
import { bytes, count, moment, words } from "../../ui/format";
import { Card, DeviceLink, Empty, Facts, Time, When } from "../../ui/parts";
import { OpenAlerts } from "../alerts/OpenAlerts";
import { Events, Trips } from "./Activity";
import { describeBan, useBans } from "./Bans";
import { Delivery } from "./Delivery";
import { DeviceCommands } from "./DeviceCommands";
import { DeviceTags } from "./DeviceTags";
import { Distance } from "./Distance";
import { ErasureResult, type Erasure } from "./Erase";
import { Head } from "./Head";
import { Location } from "./Location";
import { OpenTrips } from "./OpenTrips";
import { Presence } from "./Presence";
import { DEFAULT_RANGE, RangePicker, timesOf } from "./range";
import { Signals } from "./Signals";
import { State } from "./State";
import { Summary } from "./Summary";
import { Flapping, LastRefusal, NearDevices } from "./Trouble";
import "./Device.css";

async function load(id: string): Promise<{ device: Device; state: DeviceState } | null> {
  const [device, state] = await Promise.all([
    getOrNull<Device>(path(["devices", id])),
    getOrNull<DeviceState>(path(["devices", id, "state"])),
  ]);
  return device && state && { device, state };
}

function trafficText(counts?: TrafficCounts): string | null {
  if (!counts) return null;
  const { bytes_in, bytes_out, connects } = counts;
  return `${bytes(bytes_in)} sent, ${bytes(bytes_out)} received, ${count(connects, "connect")}`;
}

function Connection({ device }: { device: Device }) {
  const reason = device.disconnect_reason;
  const isLorawan = device.protocol === "lorawan";
  const mqtt = isLorawan ? null : device.protocol;
  return (
    <Card title="Connection">
      <Facts
        rows={[
          ["Connected", isLorawan ? null : <Time at={device.connected_at} />],
          ["Last seen", <Time at={device.last_seen} />],
          ["Data today", trafficText(device.traffic?.today)],
          ["This month", trafficText(device.traffic?.month)],
          ["Disconnected by", reason && words(reason)],
          ["Gateway", device.gateway && <DeviceLink id={device.gateway} />],
          ["Address", device.address],
          ["MQTT", mqtt],
          ["User", mqtt && (device.identity ?? "anonymous")],
          ["Node", device.node],
        ]}
      />
    </Card>
  );
}

function Details({ device, state, ban }: { device: Device; state: DeviceState; ban?: string }) {
  const [range, setRange] = useParameter("range", DEFAULT_RANGE);
  const [chosenTrip, setTrip] = useParameter("trip");
  const [trip = "", counted = trip] = chosenTrip.split("_");
  const chooseRange = (chosen: string) => {
    setTrip("");
    setRange(chosen);
  };
  // eslint-disable-next-line react-hooks/exhaustive-deps -- Another track ends the replay.
  const cursor = useMemo(() => new Store<number | null>(null), [trip, range]);
  return (
    <>
      <Summary device={device} state={state} />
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
        <Location device={device} state={state} range={trip || range} cursor={cursor} />
        <DeviceCommands
          id={device.id}
          usual={device.mapped_commands}
          ban={device.connected ? undefined : ban}
        />
      </div>
      <Signals id={device.id} range={trip || range} state={state} cursor={cursor} />
      <OpenAlerts limit={10} device={device.id} />
      <OpenTrips id={device.id} />
      <Distance id={device.id} range={counted || range} />
      <div class="columns activity">
        <Trips id={device.id} range={range} chosen={chosenTrip} choose={setTrip} />
        <Events id={device.id} range={range} />
      </div>
      <div class="columns">
        <State id={device.id} state={state} />
        <div class="stack">
          <Connection device={device} />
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
  const bans = useBans(id, device?.identity);
  return (
    <>
      <Head
        id={id}
        device={device}
        bans={bans}
        onErased={(next) => setErasures([...erasures, next])}
      />
      {erasure && <ErasureResult {...erasure} />}
      <Flapping id={id} />
      <LastRefusal id={id} device={device} />
      <When of={loaded}>
        {(data) =>
          data ? (
            <Details key={erasures.length} {...data} ban={describeBan(bans.data)} />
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
