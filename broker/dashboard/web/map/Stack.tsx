import type { VNode } from "preact";
import type { Vehicle } from "../api/types";
import { count, number } from "../ui/format";
import { DeviceLink } from "../ui/parts";

const LISTED_MAX = 50;

/** Lists the vehicles of a cluster that no zoom can separate, those with an alert first. */
export function Stack({ vehicles, onClose }: { vehicles: Vehicle[]; onClose: () => void }): VNode {
  const rank = (vehicle: Vehicle) => (vehicle.alerts?.length ? 0 : 1);
  const listed = [...vehicles]
    .sort((one, other) => rank(one) - rank(other) || one.id.localeCompare(other.id))
    .slice(0, LISTED_MAX);
  return (
    <div class="map-stack" role="group" aria-label="Devices at this place">
      <div class="row between">
        <strong>{count(vehicles.length, "device")} here</strong>
        <button type="button" class="quiet" onClick={onClose}>
          Close
        </button>
      </div>
      <ul>
        {listed.map(({ id, alerts }) => (
          <li key={id}>
            <DeviceLink id={id} />
            {alerts && <span class="badge bad">alert</span>}
          </li>
        ))}
      </ul>
      {vehicles.length > LISTED_MAX && (
        <small>and {number(vehicles.length - LISTED_MAX)} more</small>
      )}
    </div>
  );
}
