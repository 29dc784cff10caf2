// A device at a glance: its main signals with their age, and its open alerts.
import type { VNode } from "preact";
import { path } from "../../api/client";
import { useGet } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, DeviceState, Json, Schema } from "../../api/types";
import { leaves, reading } from "../../ui/format";
import { Time } from "../../ui/parts";
import { mainSignals } from "./signalNames";

const ALERTS_MAX = 3;

/** A large number loses its decimals, so that an odometer fits on a phone. */
function shortReading(value: Json): string {
  return reading(typeof value === "number" && Math.abs(value) >= 1000 ? Math.round(value) : value);
}

function AlertNames({ id }: { id: string }) {
  const url = path("open-alerts", { device: id });
  const { data, gap, error } = useGet<Schema<"OpenAlerts">>(url, 3000);
  const names = [...new Set(data?.alerts.map(({ alert }) => alert))];
  if (names.length === 0)
    return <span class="muted">{!data || gap || error ? "unknown" : "none"}</span>;
  return (
    <>
      {names.slice(0, ALERTS_MAX).map((name) => (
        <span key={name} class="badge bad name">
          {name}
        </span>
      ))}
      {names.length > ALERTS_MAX && <small>and more</small>}
    </>
  );
}

export function Summary({ device, state }: { device: Device; state: DeviceState }): VNode {
  const times = new Map(leaves(state.metadata.reported));
  return (
    <section class="card body" aria-label="Main signals">
      <dl class="device-summary">
        {mainSignals(leaves(state.reported)).map(([name, value]) => (
          <div key={name}>
            <dt class="name" title={name}>
              {name}
            </dt>
            <dd class="name value" title={reading(value)}>
              {shortReading(value)}
            </dd>
            <dd class="detail">
              <Time at={Number(times.get(name))} />
            </dd>
          </div>
        ))}
        <div>
          <dt>Last seen</dt>
          <dd class="word">
            <Time at={device.last_seen} />
          </dd>
        </div>
        {may("listOpenAlerts") && (
          <div class="alerts">
            <dt>Open alerts</dt>
            <dd class="word row">
              <AlertNames id={device.id} />
            </dd>
          </div>
        )}
      </dl>
    </section>
  );
}
