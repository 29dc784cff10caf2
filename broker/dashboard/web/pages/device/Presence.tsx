import type { VNode } from "preact";
import { call, get, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import type { RecordPage, Schema } from "../../api/types";
import { moment, words } from "../../ui/format";
import { Badge, Card, Empty, Table, When } from "../../ui/parts";

const SHOWN_MAX = 20;

type PresenceEvent = Schema<"PresenceEvent">;

interface Log {
  stream: string;
  cursor: string;
  more: boolean;
  events: PresenceEvent[];
}

async function begin(): Promise<Log> {
  // An incomplete answer has all the names too.
  const { streams } = await call<Schema<"Streams">>("GET", path("streams"));
  // The built-in stream has this name if a rule writes to `presence`.
  const stream = streams.find(({ name }) => name === "naru-presence")?.name ?? "presence";
  return { stream, cursor: "earliest", more: true, events: [] };
}

async function readOn(id: string, previous?: Log): Promise<Log> {
  const { stream, cursor, events } = previous ?? (await begin());
  const query = { key: id, from: cursor, limit: 1000 };
  const page = await get<RecordPage>(path(["streams", stream, "records"], query));
  const news = page.records.map(({ payload }) => JSON.parse(payload ?? "{}") as PresenceEvent);
  return {
    stream,
    cursor: page.cursor,
    more: page.more,
    events: [...events, ...news].slice(-SHOWN_MAX),
  };
}

export function Presence({ id }: { id: string }): VNode {
  const log = usePoll<Log>(
    id,
    (_read, previous) => readOn(id, previous),
    ({ more }) => (more ? 50 : 2000),
  );
  return (
    <Card title="Presence" flush>
      <When of={log}>
        {({ events }) =>
          events.length === 0 ? (
            <Empty title="No connects or disconnects are recorded" />
          ) : (
            <Table columns={["Time", "Event", "Detail"]}>
              {events.toReversed().map(({ event, at, address, reason }, index) => (
                <tr key={index}>
                  <td>{moment(at)}</td>
                  <td>
                    <Badge state={event} />
                  </td>
                  <td>{reason ? words(reason) : address}</td>
                </tr>
              ))}
            </Table>
          )
        }
      </When>
    </Card>
  );
}
