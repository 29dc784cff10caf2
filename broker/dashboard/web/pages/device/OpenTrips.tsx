// A device's trips in progress. It shows nothing if there are none.
import type { VNode } from "preact";
import { call, path } from "../../api/client";
import { useHasFormat4 } from "../../api/format";
import { useGet } from "../../api/hooks";
import { may } from "../../api/session";
import type { Trip } from "../../api/types";
import { distance, moment, readings } from "../../ui/format";
import { ConfirmButton } from "../../ui/forms";
import { Card, Table } from "../../ui/parts";

export function OpenTrips({ id }: { id: string }): VNode | null {
  const url = useHasFormat4() ? path("open-trips", { device: id }) : null;
  const { data, reload } = useGet<{ trips: Omit<Trip, "ended_at">[] }>(url, 3000);
  if (!data?.trips.length) return null;
  return (
    <Card title="Open trips" flush>
      <Table wraps columns={["Trip", "Start", "Distance", "Tags", "Actions>"]}>
        {data.trips.map(({ trip, started_at, distance_m, tags }) => (
          <tr key={trip}>
            <td>{trip}</td>
            <td>{moment(started_at)}</td>
            <td>{distance(distance_m)}</td>
            <td class="text">{tags && readings(tags)}</td>
            <td class="number">
              {may("endTrip") && (
                <ConfirmButton
                  title="End this trip?"
                  verb="End trip"
                  work={() =>
                    call("POST", path(["devices", id, "trips", trip, "end"])).then(reload)
                  }
                >
                  It is recorded as it is now. If the device drives on, a new trip begins.
                </ConfirmButton>
              )}
            </td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}
