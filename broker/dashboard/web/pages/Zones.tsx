// The zones, and a new one from the map or from a GeoJSON file.
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { call, path } from "../api/client";
import {
  createDefinition,
  listDefinitions,
  putDefinition,
  mergeEdits,
  type Edit,
} from "../api/definitions";
import { useAction, useDraft, useGet, usePoll } from "../api/hooks";
import { may } from "../api/session";
import type { LonLat, Schema } from "../api/types";
import { useRemembered, useSaved } from "../drafts";
import { ringsOf } from "../map/shapes";
import { ZONES_MAX, type ZoneShapes } from "../map/useZones";
import { usePositions } from "../map/usePositions";
import { VehicleMap } from "../map/VehicleMap";
import { href } from "../router";
import { FileField } from "../ui/FileField";
import { count, number } from "../ui/format";
import { FormDialog } from "../ui/FormDialog";
import { Choice, ConfirmButton, DECIMAL_NUMBER, Field, Form } from "../ui/forms";
import { Card, Empty, Failure, PageHead, Table, Warnings, When } from "../ui/parts";

const SOURCES: [string, string][] = [
  ["map", "Draw on the map"],
  ["file", "From a file"],
];

type Zone = Schema<"ZoneSummary">;

interface Draft {
  /** Without them, the shape comes from a file. */
  corners?: LonLat[];
  /** Set by a click on the first corner, and cleared by Undo. The map adds no corner meanwhile. */
  isClosed?: boolean;
}

function describeDraft({ corners = [], isClosed }: Draft): string {
  if (corners.length === 0) return "Click each corner on the map.";
  return count(corners.length, "corner") + (isClosed ? ", closed" : "");
}

function geojsonOf(corners: LonLat[] | undefined, file: string): unknown {
  if (corners) {
    if (corners.length < 3) throw new Error("Click at least three corners on the map.");
    return { type: "Polygon", coordinates: [[...corners, corners[0]]] };
  }
  try {
    return JSON.parse(file);
  } catch {
    throw new Error("Choose a file that holds GeoJSON.");
  }
}

function NewZone(props: { draft: Draft; setDraft: (draft: Draft) => void; onClose: () => void }) {
  const { draft, setDraft, onClose } = props;
  const { corners, isClosed } = draft;
  const { values, set, bind } = useDraft({ name: "", margin_m: "", file: "" });
  const { run, clear, busy, error } = useAction();
  // An error is about the input as it was.
  useEffect(() => clear(), [clear, corners, values]);
  const save = async () => {
    const geojson = geojsonOf(corners, values.file);
    await createDefinition("zones", values.name, { geojson, margin_m: Number(values.margin_m) });
    onClose();
  };
  const chooseSource = (source: string) => {
    if (corners) set({ file: "" });
    setDraft(source === "map" ? { ...draft, corners: corners ?? [] } : {});
  };
  return (
    <Card
      title="New zone"
      tools={
        <Choice
          label="Shape"
          options={SOURCES}
          value={corners ? "map" : "file"}
          set={chooseSource}
        />
      }
    >
      <Form onSubmit={() => run(save)}>
        {corners ? (
          <div class="row between">
            <span>{describeDraft(draft)}</span>
            <button
              type="button"
              disabled={corners.length === 0}
              onClick={() => setDraft({ corners: isClosed ? corners : corners.slice(0, -1) })}
            >
              Undo
            </button>
          </div>
        ) : (
          <FileField
            label="GeoJSON file"
            hint="Or a GBFS or MDS file."
            maxKiB={8000}
            onRead={({ content }) => set({ file: content })}
          />
        )}
        <Field
          label="Name"
          hint={`A condition asks for it with in_zone('${values.name || "NAME"}').`}
        >
          <input required {...bind("name")} />
        </Field>
        <Field label="Margin in metres" hint="Allows for the drift of a position near the edge.">
          <input {...DECIMAL_NUMBER} placeholder="0" {...bind("margin_m")} />
        </Field>
        <Failure error={error} />
        <div class="row">
          <button class="primary" disabled={busy}>
            Save zone
          </button>
          <button type="button" onClick={onClose}>
            Cancel
          </button>
        </div>
      </Form>
    </Card>
  );
}

async function changeMargin(name: string, { loaded, edited }: Edit): Promise<void> {
  const url = path(["zones", name]);
  const [{ geojson, margin_m }, version] = await mergeEdits(url, loaded, edited);
  await putDefinition(url, { geojson, margin_m: Number(margin_m) }, version);
}

function ZoneTable({ zones, onChanged }: { zones: Zone[]; onChanged: () => void }) {
  if (zones.length === 0)
    return (
      <Empty title="No zones yet">Alerts and guards can ask whether a device is in a zone.</Empty>
    );
  return (
    <Table columns={["Zone", "Features>", "Margin>", ">"]}>
      {zones.map(({ name, source, features, margin_m }) => (
        <tr key={name}>
          <td>
            <span class="name">{name}</span>
          </td>
          <td class="number">{number(features)}</td>
          <td class="number">{number(margin_m)} m</td>
          <td class="number">
            {source === "file" && <small>configuration file</small>}
            {source === "api" && may("putZone") && (
              <FormDialog
                title={`Zone ${name}`}
                verb="Edit"
                inputs={[{ key: "margin_m", label: "Margin in metres", format: DECIMAL_NUMBER }]}
                initial={{ margin_m: String(margin_m) }}
                save={(_values, edit) => changeMargin(name, edit).then(onChanged)}
              />
            )}{" "}
            {source === "api" && may("deleteZone") && (
              <ConfirmButton
                title="Delete this zone?"
                verb="Delete"
                work={() => call("DELETE", path(["zones", name])).then(onChanged)}
              >
                Conditions can no longer ask for <code>{name}</code>.
              </ConfirmButton>
            )}
          </td>
        </tr>
      ))}
    </Table>
  );
}

export function Zones(): VNode {
  const list = usePoll("zones", () => listDefinitions<Zone>("zones"), 3000);
  const shapes = useGet<ZoneShapes>(path("zone-shapes", { limit: ZONES_MAX }), Infinity);
  const positions = usePositions();
  const [draft, changeDraft] = useRemembered<Draft | undefined>("shape", undefined);
  const setDraft = (next?: Draft) => changeDraft(() => next);
  const corners = draft?.corners;
  const addCorner = (corner: LonLat) => {
    if (corners && !draft.isClosed) setDraft({ corners: [...corners, corner] });
  };
  const closeShape = () => {
    if (corners && corners.length >= 3) setDraft({ corners, isClosed: true });
  };
  const reload = () => {
    list.reload();
    shapes.reload();
  };
  const forgetDrafts = useSaved();
  const close = () => {
    setDraft(undefined);
    forgetDrafts();
    reload();
  };
  return (
    <>
      <PageHead title="Zones" parent={["Fleet", href("fleet")]}>
        {may("putZone") && !draft && (
          <button type="button" class="primary" onClick={() => setDraft({ corners: [] })}>
            New zone
          </button>
        )}
      </PageHead>
      <div class="fleet zones">
        <div class="stack">
          {draft && <NewZone draft={draft} setDraft={setDraft} onClose={close} />}
          <Card title="Defined zones" flush>
            <Warnings texts={list.data?.flatMap(({ problem }) => problem ?? [])} />
            <When of={list}>{(zones) => <ZoneTable zones={zones} onChanged={reload} />}</When>
          </Card>
        </div>
        <Card title="Map" flush>
          <When of={shapes}>
            {({ features }) => (
              <VehicleMap
                vehicles={positions.data ?? []}
                focus={features.flatMap(ringsOf).flat()}
                subject={String(features.length)}
                zoneRevision={JSON.stringify(list.data)}
                draft={corners}
                onCorner={corners && addCorner}
                onFirstCorner={closeShape}
              />
            )}
          </When>
        </Card>
      </div>
    </>
  );
}
