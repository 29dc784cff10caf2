import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { path } from "../api/client";
import { useHasFormat4 } from "../api/format";
import { useFields, useGet, usePoll, useSettled, type Loaded, type Read } from "../api/hooks";
import { may } from "../api/session";
import type { Device, JsonObject, Vehicle } from "../api/types";
import { VehicleMap } from "../map/VehicleMap";
import { href, navigate, useParameter } from "../router";
import { useStore } from "../store";
import { number, reading } from "../ui/format";
import { Choice, Field, FilterForm, Form, usePager } from "../ui/forms";
import { findTag, nameTag } from "../ui/names";
import {
  Card,
  Count,
  DeviceLink,
  Empty,
  LoadState,
  PageHead,
  PresenceBadge,
  Table,
  Time,
  Warnings,
  When,
} from "../ui/parts";
import { TagImport } from "./TagImport";

type Page = { next: string | null };

type Selection = { find?: string; where?: string };

async function loadPositions(read: Read, selection: Selection): Promise<Vehicle[]> {
  const pages: Vehicle[][] = [];
  let after: string | null = "";
  while (after !== null) {
    const page: Page & { positions: Vehicle[] } = await read(
      path("positions", { ...selection, after }),
    );
    pages.push(page.positions);
    after = page.next;
  }
  return pages.flat();
}

export function usePositions(selection: Selection = {}): Loaded<Vehicle[]> {
  // A large fleet is read less often, to keep the cost for the broker about the same.
  return usePoll(
    JSON.stringify(selection),
    (read) => loadPositions(read, selection),
    (all) => 1000 + all.length / 2,
  );
}

function namesOf(list: string): string[] {
  return [...new Set(list.split(",").map((name) => name.trim()))].filter(Boolean);
}

function Cells({ names, values = {} }: { names: string[]; values?: JsonObject }) {
  return (
    <>
      {names.map((name) => {
        const value = Object.hasOwn(values, name) ? values[name] : null;
        const text = reading(value ?? "–");
        return (
          <td key={name}>
            <span class="name" title={text}>
              {text}
            </span>
          </td>
        );
      })}
    </>
  );
}

/** The list's condition and its further columns, which are kept in the address. */
function ListOptions() {
  const [where, setWhere] = useParameter("where");
  const [signals, setSignals] = useParameter("signals");
  const [tags, setTags] = useParameter("tags");
  const { values, bind } = useFields({ where, signals, tags, name: nameTag.value });
  const apply = () => {
    nameTag.set(values.name.trim());
    setWhere(values.where.trim());
    setSignals(namesOf(values.signals).join());
    setTags(namesOf(values.tags).join());
  };
  return (
    <FilterForm isApplied={values.where.trim() === where.trim()} apply={apply}>
      <Field label="List only where">
        <input
          class="mono"
          placeholder="battery < 20 and tag('depot') = 'north'"
          {...bind("where")}
        />
      </Field>
      <Field label="Signal columns">
        <input class="mono" placeholder="speed, battery" {...bind("signals")} />
      </Field>
      <Field label="Tag columns">
        <input class="mono" placeholder="depot, model" {...bind("tags")} />
      </Field>
      <Field label="Name devices by tag">
        <input class="mono" placeholder="plate" {...bind("name")} />
      </Field>
    </FilterForm>
  );
}

/** The node compares in this form. */
function searchForm(text: string): string {
  return text.toLowerCase().replace(/[ -]/g, "");
}

type ListQuery = Record<"search" | "find" | "connected" | "sort" | "where" | "signals", string>;

/** Skips the empty pages that a condition can cause. */
async function loadDevices(
  read: Read,
  query: ListQuery,
  after?: string,
): Promise<Page & { devices: Device[] }> {
  const page = await read<Page & { devices: Device[] }>(
    path("devices", { ...query, limit: 50, after }),
  );
  return page.devices.length === 0 && page.next ? loadDevices(read, query, page.next) : page;
}

function DeviceList({ query, chosenTags }: { query: ListQuery; chosenTags: string[] }) {
  const signals = namesOf(query.signals);
  const pager = usePager("devices", JSON.stringify(query));
  const page = usePoll(
    JSON.stringify([query, pager.after]),
    (read) => loadDevices(read, query, pager.after),
    3000,
  );
  const known = new Set(page.data?.devices.flatMap((each) => Object.keys(each.tags ?? {})));
  const naming = useStore(nameTag).toLowerCase();
  const hasPart = (text = "") => searchForm(text).includes(searchForm(query.find));
  const others = [...known].sort().filter((key) => key.toLowerCase() !== naming);
  // A search shows the tags in which it has found its text.
  const found = others.filter(
    (key) => query.find && page.data?.devices.some((each) => hasPart(each.tags?.[key])),
  );
  const usual = chosenTags.length > 0 ? chosenTags : others.slice(0, 1);
  const tags = [
    ...new Map([...usual, ...found.slice(0, 2)].map((key) => [key.toLowerCase(), key])).values(),
  ];
  const empty =
    query.search || query.find || query.connected || query.where ? (
      <Empty title="No device matches">Change the search or the filter.</Empty>
    ) : (
      <Empty title="No devices yet">
        A device appears when it connects. To simulate some, run <code>naru fleet</code>.
      </Empty>
    );
  return (
    <When of={page}>
      {({ devices, next }) => (
        <>
          {devices.length === 0 && pager.empty(empty)}
          {devices.length > 0 && (
            <Table columns={["Device", "Status", ...signals, ...tags, "Last seen", "Backlog>"]}>
              {devices.map((device) => (
                <tr key={device.id}>
                  <td>
                    <DeviceLink id={device.id} tags={device.tags} />
                  </td>
                  <td>
                    <PresenceBadge device={device} />
                  </td>
                  <Cells names={signals} values={device.signals} />
                  <Cells
                    names={tags}
                    values={Object.fromEntries(
                      tags.map((key) => [key, findTag(device.tags ?? {}, key) ?? null]),
                    )}
                  />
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

function FleetMap(props: Selection & { search: string; connected: string }) {
  const { search, connected, ...selection } = props;
  const positions = usePositions(selection);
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
    <LoadState.Provider value={positions}>
      <small class="row">
        <i class="swatch online" /> <Count of={online} /> online
        <i class="swatch offline" /> <Count of={vehicles.length - online} /> offline
      </small>
    </LoadState.Provider>
  );
  return (
    <Card title="Last positions" tools={positions.data && legend} flush>
      <When of={positions}>
        {(all) =>
          all.length > 0 || selection.find || selection.where ? (
            <VehicleMap vehicles={vehicles} subject={JSON.stringify(props)} />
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
  const [where] = useParameter("where");
  const [signals] = useParameter("signals");
  const [tags] = useParameter("tags");
  const text = useSettled(typed.trim());
  const hasFormat4 = useHasFormat4();
  const [find, search] = hasFormat4 && searchForm(text) ? [text, ""] : ["", text];
  // The check can read every device, so it is not a part of the list's polling.
  const checked = useGet<{ warnings?: string[] }>(
    where ? path("unknown-names", { where }) : null,
    60_000,
  );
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
          placeholder="Part of an id or a tag"
          maxLength={64}
          value={typed}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        <Choice label="Status" options={states} value={connected} set={setConnected} />
        {may("importTags") && <TagImport />}
        <a class="button" href={href("zones")}>
          Zones
        </a>
        <a class="button" href={href("certificates")}>
          Certificates
        </a>
      </PageHead>
      <ListOptions key={[where, signals, tags].join("/")} />
      <Warnings texts={checked.data?.warnings} />
      <div class={signals || tags ? "fleet wide-list" : "fleet"}>
        <Card
          title="Devices"
          tools={<Choice label="Sort by" options={orders} value={sort} set={setSort} />}
          flush
        >
          <DeviceList
            query={{ search, find, connected, sort, where, signals }}
            chosenTags={namesOf(tags)}
          />
        </Card>
        <FleetMap
          search={search}
          find={find}
          where={hasFormat4 ? where : ""}
          connected={connected}
        />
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
