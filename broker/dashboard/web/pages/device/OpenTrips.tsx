// A device's trips in progress. It shows nothing if there are none.
import type { VNode } from "preact";
import { call, get, path } from "../../api/client";
import { useGet } from "../../api/hooks";
import { may } from "../../api/session";
import type { Schema } from "../../api/types";
import { distance, moment, readings } from "../../ui/format";
import { ConfirmButton } from "../../ui/forms";
import { Card, Table } from "../../ui/parts";

type Page = Schema<"OpenTrips">;

export function OpenTrips({ id }: { id: string }): VNode | null {
  const url = path("open-trips", { device: id });
  const { data, reload } = useGet<Page>(url, 3000);
  // The route ends whichever trip of that name is open.
  const end = async (trip: string, started_at: number) => {
    const { trips } = await get<Page>(url);
    if (!trips.some((each) => each.trip === trip && each.started_at === started_at)) {
      throw new Error("This trip has already ended.");
    }
    await call("POST", path(["devices", id, "trips", trip, "end"])).then(reload);
  };
  if (!data?.trips.length) return null;
  return (
    <Card title="Open trips" flush>
      <Table wraps columns={["Trip", "Start", "Distance", "Tags", "Actions>"]}>
        {data.trips.map(({ trip, started_at, undated, distance_m, distance_source, tags }) => (
          <tr key={`${trip}/${started_at}`}>
            <td>{trip}</td>
            <td>
              {moment(started_at)} {undated && <small>undated</small>}
            </td>
            <td>{distance(distance_m, distance_source)}</td>
            <td class="text">{tags && readings(tags)}</td>
            <td class="number">
              {may("endTrip") && (
                <ConfirmButton
                  title="End this trip?"
                  verb="End trip"
                  work={() => end(trip, started_at)}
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
