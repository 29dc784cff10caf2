import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import type { Loaded } from "../../api/hooks";
import { Legend } from "../../map/Legend";
import { usePositions } from "../../map/usePositions";
import { VehicleMap } from "../../map/VehicleMap";
import { Card, Count, Empty, LoadState, When } from "../../ui/parts";
import type { AlertsByDevice, Selection } from "./selection";

export function FleetMap(props: { selection: Selection; alerts: Loaded<AlertsByDevice> }): VNode {
  const { search, connected, find, where } = props.selection;
  const alerts = props.alerts.data;
  const positions = usePositions({ find, where });
  const vehicles = useMemo(
    () =>
      (positions.data ?? [])
        .filter(
          (each) =>
            each.id.toLowerCase().includes(search.toLowerCase()) &&
            (connected === "" || String(each.connected) === connected),
        )
        .map((each) => (alerts?.has(each.id) ? { ...each, alerts: alerts.get(each.id) } : each)),
    [positions.data, search, connected, alerts],
  );
  const totals = (
    <LoadState.Provider value={positions}>
      <small>
        <Count of={vehicles.length} /> on the map,{" "}
        <Count of={vehicles.filter((each) => each.connected).length} /> online
      </small>
    </LoadState.Provider>
  );
  return (
    <Card title="Last positions" tools={positions.data && totals} flush>
      <When of={positions}>
        {(all) =>
          all.length > 0 || find || where ? (
            <>
              <Legend vehicles={vehicles} alerts={props.alerts} />
              <VehicleMap
                vehicles={vehicles}
                subject={JSON.stringify([search, connected, find, where])}
              />
            </>
          ) : (
            <Empty title="No positions yet">
              A device is on the map when its reported state has <code>lat</code> and{" "}
              <code>lon</code>. A rule with <code>to $state</code> fills that state from telemetry.
            </Empty>
          )
        }
      </When>
    </Card>
  );
}
