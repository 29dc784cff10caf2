// A device's trips and alert events in a time range, newest first.
import type { VNode } from "preact";
import type { Schema, Trip } from "../../api/types";
import { count, distance, duration, moment, number, readings, words } from "../../ui/format";
import { Card, Empty, Note, Table, Warnings, When } from "../../ui/parts";
import { EventTable } from "../alerts/EventTable";
import { useRanged, type Range } from "./range";

function Incomplete({ page }: { page?: Schema<"Trips"> | Schema<"AlertEvents"> }) {
  const { next, warnings, left_out } = page ?? {};
  return (
    <>
      {next && <Note tone="warn">The newest are missing. Choose a shorter range.</Note>}
      <Warnings texts={warnings} />
      {left_out && (
        <Note tone="warn">
          Left out, as pending, too late or repeated:{" "}
          {left_out.samples ? count(left_out.samples, "sample") : "samples"} from{" "}
          {moment(left_out.from)} to {moment(left_out.to)}.
        </Note>
      )}
    </>
  );
}

/** A trip's own times, for the map and the charts, and after "_" those that have its distance. */
function rangesOf(trip: Trip): string {
  const { started_at, ended_at, counted_from = started_at, counted_to = ended_at } = trip;
  return `${started_at}-${ended_at}_${counted_from}-${counted_to}`;
}

/** `chosen` is what rangesOf() returns for the trip that the page shows, or empty. */
export function Trips(props: {
  id: string;
  range: Range;
  chosen: string;
  choose: (trip: string) => void;
}): VNode {
  const page = useRanged<Schema<"Trips">>(props.id, "trips", props.range);
  const row = (trip: Trip) => {
    const own = rangesOf(trip);
    const isChosen = own === props.chosen;
    return (
      <tr key={trip.trip + own}>
        <td>
          <button
            type="button"
            class="chip"
            title="Show on the map"
            aria-pressed={isChosen}
            onClick={() => props.choose(isChosen ? "" : own)}
          >
            {moment(trip.started_at)}
          </button>
        </td>
        <td>
          <span class="name">{trip.trip}</span>
          <p class="detail">
            {[
              trip.reason !== "stopped" && words(trip.reason ?? ""),
              trip.late && "late",
              trip.undated && "undated",
              trip.tags && readings(trip.tags),
            ]
              .filter(Boolean)
              .join("; ")}
          </p>
        </td>
        <td class="number">{duration((trip.ended_at - trip.started_at) / 1000)}</td>
        <td class="number">{distance(trip.distance_m, trip.distance_source)}</td>
        <td class="number">{trip.top_speed === null ? "–" : number(trip.top_speed)}</td>
      </tr>
    );
  };
  return (
    <Card title="Trips" flush>
      <When of={page}>
        {({ trips }) =>
          trips.length === 0 ? (
            <Empty brief title="No finished trips in this range." />
          ) : (
            <Table columns={["Start", "Trip", "Duration>", "Distance>", "Top speed>"]}>
              {trips.toReversed().map(row)}
            </Table>
          )
        }
      </When>
      <Incomplete page={page.data} />
    </Card>
  );
}

export function Events({ id, range }: { id: string; range: Range }): VNode {
  const page = useRanged<Schema<"AlertEvents">>(id, "events", range);
  return (
    <Card title="Events" flush>
      <When of={page}>
        {({ events }) =>
          events.length === 0 ? (
            <Empty brief title="No alert was raised or cleared in this range." />
          ) : (
            <EventTable events={events.toReversed()} subject="Alert" />
          )
        }
      </When>
      <Incomplete page={page.data} />
    </Card>
  );
}
