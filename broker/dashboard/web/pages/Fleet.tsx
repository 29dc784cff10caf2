import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { path } from "../api/client";
import { suggestTags } from "../api/doubts";
import { useFields, usePoll, useSettled } from "../api/hooks";
import { may } from "../api/session";
import type { Schema } from "../api/types";
import { href, navigate, useParameter } from "../router";
import { Store, useStore } from "../store";
import { Choice, Field, Form } from "../ui/forms";
import { Icon } from "../ui/icons";
import { Card, PageHead, Warnings } from "../ui/parts";
import { DeviceList } from "./fleet/DeviceList";
import { FleetMap } from "./fleet/FleetMap";
import { ListOptions } from "./fleet/ListOptions";
import { namesOf, searchForm, useAlerts } from "./fleet/selection";
import { TagImport } from "./TagImport";
import "./fleet/fleet.css";

const STATUSES: [string, string][] = [
  ["", "All"],
  ["true", "Online"],
  ["false", "Offline"],
];
const VIEWS: [string, string][] = [
  ["map", "Map"],
  ["list", "List"],
];

// At this width, style.css gives the page one column.
const narrowScreen = matchMedia("(max-width: 1080px)");
const isNarrow = new Store(narrowScreen.matches);
narrowScreen.addEventListener("change", () => isNarrow.set(narrowScreen.matches));

export function Fleet(): VNode {
  const [typed, setSearch] = useParameter("search");
  const [connected, setConnected] = useParameter("connected");
  const [chosenView, setView] = useParameter("view");
  const [where] = useParameter("where");
  const [signals] = useParameter("signals");
  const [tags] = useParameter("tags");
  const [hasOptions, setHasOptions] = useState(false);
  const text = useSettled(typed.trim());
  const [find, search] = searchForm(text) ? [text, ""] : ["", text];
  const selection = { search, find, connected, where, signals };
  const alerts = useAlerts();
  // The check can read every device, so it is not a part of the list's polling.
  const checked = usePoll(
    where || null,
    async (read) =>
      suggestTags((await read<Schema<"UnknownNames">>(path("unknown-names", { where }))).warnings),
    60_000,
  );
  // A search shows the list, because a device that it finds can lack a position.
  const view = useStore(isNarrow) ? chosenView || (text ? "list" : "map") : "both";
  return (
    <>
      <PageHead title="Fleet">
        {may("importTags") && <TagImport />}
        <a class="button" href={href("zones")}>
          Zones
        </a>
        <a class="button" href={href("certificates")}>
          Certificates
        </a>
      </PageHead>
      <div class="row fleet-search">
        <input
          type="search"
          aria-label="Search devices"
          placeholder="Search by id or tag"
          maxLength={64}
          value={typed}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        <button
          type="button"
          data-repeats
          aria-expanded={hasOptions}
          aria-controls="fleet-options"
          onClick={() => setHasOptions(!hasOptions)}
        >
          Filter and columns
          <Icon name="chevron" />
        </button>
        <Choice label="Status" options={STATUSES} value={connected} set={setConnected} />
        {view !== "both" && <Choice label="View" options={VIEWS} value={view} set={setView} />}
      </div>
      <div id="fleet-options" class="fleet-options" hidden={!hasOptions}>
        <ListOptions />
      </div>
      {where && !hasOptions && (
        <p class="detail">
          Only devices where <code>{where}</code>
        </p>
      )}
      <Warnings texts={checked.data} />
      <div class={signals || tags ? "fleet devices wide-list" : "fleet devices"}>
        {view !== "map" && (
          <DeviceList selection={selection} chosenTags={namesOf(tags)} alerts={alerts} />
        )}
        {view !== "list" && <FleetMap selection={selection} alerts={alerts} />}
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
        <Form onSubmit={() => navigate("fleet", values.id.trim())}>
          <Field
            label="Device"
            hint={pattern === "*" ? undefined : `Your token is limited to the devices ${pattern}.`}
          >
            <input required pattern=".*\S.*" title="The id of a device" {...bind("id")} />
          </Field>
          <div class="row">
            <button class="primary">Open</button>
          </div>
        </Form>
      </Card>
    </>
  );
}
