import type { VNode } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { get, path } from "../api/client";
import { useFields, useGet, usePoll } from "../api/hooks";
import type { ClusterAnswer, Device, Vehicle } from "../api/types";
import { VehicleMap } from "../map/VehicleMap";
import { href, navigate, useParameter } from "../router";
import { number } from "../ui/format";
import { Choice, Field, Form, usePager } from "../ui/forms";
import {
  Card,
  DeviceLink,
  Empty,
  MissingNodes,
  PageHead,
  PresenceBadge,
  Table,
  Time,
  When,
} from "../ui/parts";

type Page = ClusterAnswer & { next: string | null };

async function loadPositions(): Promise<Vehicle[]> {
  const pages: Vehicle[][] = [];
  let after: string | null = "";
  while (after !== null) {
    const page: Page & { positions: Vehicle[] } = await get(path("positions", { after }));
    pages.push(page.positions);
    after = page.next;
  }
  return pages.flat();
}

function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), 200);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}

function DeviceList({ query }: { query: { search: string; connected: string; sort: string } }) {
  const pager = usePager(JSON.stringify(query));
  const url = path("devices", { ...query, limit: 50, after: pager.after });
  const page = useGet<Page & { devices: Device[] }>(url, 3000);
  const empty =
    query.search || query.connected ? (
      <Empty title="No device matches">Change the search or the filter.</Empty>
    ) : (
      <Empty title="No devices yet">
        A device appears when it connects. To simulate some, run <code>naru fleet</code>.
      </Empty>
    );
  return (
    <When of={page}>
      {({ devices, next, missing }) => (
        <>
          <MissingNodes nodes={missing} />
          {devices.length === 0 && empty}
          {devices.length > 0 && (
            <Table columns={["Device", "Status", "Last seen", "Backlog>"]}>
              {devices.map((device) => (
                <tr key={device.id}>
                  <td>
                    <DeviceLink id={device.id} />
                  </td>
                  <td>
                    <PresenceBadge device={device} />
                  </td>
                  <td>{device.connected ? "now" : <Time at={device.last_seen} />}</td>
                  <td class="number">{number(device.queued)}</td>
                </tr>
              ))}
            </Table>
          )}
          {pager.controls(next)}
        </>
      )}
    </When>
  );
}

function FleetMap({ search, connected }: { search: string; connected: string }) {
  // A large fleet is read less often, to keep the cost for the broker about the same.
  const positions = usePoll("positions", loadPositions, (all) => 1000 + all.length / 2);
  const vehicles = useMemo(
    () =>
      (positions.data ?? []).filter(
        (each) =>
          each.id.toLowerCase().includes(search.toLowerCase()) &&
          (connected === "" || String(each.connected) === connected),
      ),
    [positions.data, search, connected],
  );
  const online = vehicles.filter((each) => each.connected).length;
  const legend = (
    <small class="row">
      <i class="swatch online" /> {number(online)} online
      <i class="swatch offline" /> {number(vehicles.length - online)} offline
    </small>
  );
  return (
    <Card title="Last positions" tools={positions.data && legend} flush>
      <When of={positions}>
        {(all) =>
          all.length > 0 ? (
            <VehicleMap vehicles={vehicles} subject={`${connected}/${search}`} />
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

export function Fleet(): VNode {
  const [typed, setSearch] = useParameter("search");
  const [connected, setConnected] = useParameter("connected");
  const [sort, setSort] = useParameter("sort", "id");
  const search = useSettled(typed.trim());
  const states: [string, string][] = [
    ["", "All"],
    ["true", "Online"],
    ["false", "Offline"],
  ];
  const orders: [string, string][] = [
    ["id", "Name"],
    ["last_seen", "Last seen"],
    ["queued", "Backlog"],
  ];
  return (
    <>
      <PageHead title="Fleet">
        <input
          type="search"
          aria-label="Search devices"
          placeholder="Search devices"
          maxLength={64}
          value={typed}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        <Choice label="Status" options={states} value={connected} set={setConnected} />
        <a class="button" href={href("certificates")}>
          Certificates
        </a>
      </PageHead>
      <div class="fleet">
        <Card
          title="Devices"
          tools={<Choice label="Sort by" options={orders} value={sort} set={setSort} />}
          flush
        >
          <DeviceList query={{ search, connected, sort }} />
        </Card>
        <FleetMap search={search} connected={connected} />
      </div>
    </>
  );
}

/** A token with a device pattern cannot list devices. */
export function OpenDevice({ pattern }: { pattern: string }): VNode {
  const { values, bind } = useFields({ id: "" });
  return (
    <>
      <PageHead title="Fleet" />
      <Card title="Open a device">
        <Form onSubmit={() => navigate("fleet", values.id)}>
          <Field label="Device" hint={`Your token is limited to the devices ${pattern}.`}>
            <input required {...bind("id")} />
          </Field>
          <div class="row">
            <button class="primary">Open</button>
          </div>
        </Form>
      </Card>
    </>
  );
}
