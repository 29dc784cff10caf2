import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { getOrNull, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import { isPresentGranted, may, session } from "../../api/session";
import type { Device, DeviceState, TrafficCounts } from "../../api/types";
import { useParameter } from "../../router";
import { Store } from "../../store";
import { bytes, count, moment, words } from "../../ui/format";
import { Card, DeviceLink, Empty, Facts, Note, Time, When } from "../../ui/parts";
import { OpenAlerts } from "../alerts/OpenAlerts";
import { Events, Trips } from "./Activity";
import { describeBan, useBans } from "./Bans";
import { Delivery } from "./Delivery";
import {
  CertificateNote,
  describeInvalid,
  DeviceCertificates,
  useCertificates,
} from "./DeviceCertificates";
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

/** `device` is missing outside the token's range of time. */
async function load(id: string): Promise<{ device?: Device; state: DeviceState } | null> {
  const [device, state] = await Promise.all([
    may("getDevice") ? getOrNull<Device>(path(["devices", id])) : undefined,
    getOrNull<DeviceState>(path(["devices", id, "state"])),
  ]);
  return device === null ? null : state && { device, state };
}

/** Outside the token's range of time, the broker would refuse a range that ends now. */
function firstRange(): string {
  const { from = 0, to = from + 86_400_000 } = session.value ?? {};
  return isPresentGranted() ? DEFAULT_RANGE : `${from}-${to}`;
}

function GrantedTimes() {
  const { from, to } = session.value ?? {};
  if (!from) return null;
  return (
    <Note tone="plain">
      Your token shows only data from {moment(from)} {to ? `until ${moment(to)}` : "on"}.
    </Note>
  );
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

/** `obstacle` says what keeps the device from connecting. */
function Details(props: { id: string; device?: Device; state: DeviceState; obstacle?: string }) {
  const { id, device, state, obstacle } = props;
  const [range, setRange] = useParameter("range", firstRange());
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
      {device && <Summary device={device} state={state} />}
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
        <Location
          device={device ?? { id, connected: false }}
          state={state}
          range={trip || range}
          cursor={cursor}
        />
        <DeviceCommands
          id={id}
          usual={device?.mapped_commands}
          obstacle={device?.connected ? undefined : obstacle}
        />
      </div>
      <Signals id={id} range={trip || range} state={state} cursor={cursor} />
      {may("listOpenAlerts") && <OpenAlerts limit={10} device={id} />}
      {may("listOpenTrips") && <OpenTrips id={id} />}
      <Distance id={id} range={counted || range} />
      <div class="columns activity">
        <Trips id={id} range={range} chosen={chosenTrip} choose={setTrip} />
        <Events id={id} range={range} />
      </div>
      <div class="columns">
        <State id={id} state={state} />
        <div class="stack">
          {device && <Connection device={device} />}
          {may("getTags") && <DeviceTags id={id} />}
          {may("getClient") && <Delivery id={id} />}
          {may("readStream") && <Presence id={id} />}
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
  const certificates = useCertificates(id, device?.identity);
  const obstacle = describeBan(bans.data) ?? describeInvalid(certificates.data);
  return (
    <>
      <Head
        id={id}
        device={device}
        bans={bans}
        onErased={(next) => setErasures([...erasures, next])}
      />
      {erasure && <ErasureResult {...erasure} />}
      <GrantedTimes />
      {!device?.connected && <CertificateNote of={certificates.data} />}
      <Flapping id={id} />
      <LastRefusal id={id} device={device} />
      <When of={loaded}>
        {(data) =>
          data ? (
            <Details key={erasures.length} id={id} {...data} obstacle={obstacle} />
          ) : (
            <>
              <Empty title="Unknown device">It has never connected, or has been forgotten.</Empty>
              <NearDevices id={id} />
            </>
          )
        }
      </When>
      <DeviceCertificates of={certificates} />
    </>
  );
}
