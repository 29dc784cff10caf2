// The versions that the devices report in one field of their state.
import type { VNode } from "preact";
import { path } from "../../api/client";
import { useFields, useGet } from "../../api/hooks";
import type { Schema } from "../../api/types";
import { useParameter } from "../../router";
import { Field, FilterForm } from "../../ui/forms";
import { Card, Count, Empty, Progress, Table, useIsUncertain, When } from "../../ui/parts";

const DEFAULT_FIELD = "firmware";

type Census = Schema<"FirmwareVersions">;

function VersionTable({ versions, others, unknown }: Census) {
  const total = versions.reduce((sum, { devices }) => sum + devices, others + unknown);
  // A share of a partial total would look like a share of the fleet.
  const hasShares = !useIsUncertain();
  const row = (label: string, devices: number, isVersion = false) => (
    <tr key={`${isVersion}/${label}`}>
      <td class={isVersion ? "text" : "text muted"}>{label}</td>
      <td class="number">
        <Count of={devices} />
      </td>
      <td>
        {hasShares ? (
          <Progress
            label={`${devices} of ${total}`}
            total={total}
            parts={[[isVersion ? "busy" : "plain", devices]]}
          />
        ) : (
          <span class="muted">unknown</span>
        )}
      </td>
    </tr>
  );
  return (
    <Table columns={["Version", "Devices>", "Share"]}>
      {versions.map(({ version, devices }) => row(version, devices, true))}
      {others > 0 && row("Other versions", others)}
      {unknown > 0 && row("Not reported", unknown)}
    </Table>
  );
}

function FieldForm({ field, setField }: { field: string; setField: (field: string) => void }) {
  const { values, bind } = useFields({ field });
  const typed = values.field.trim() || DEFAULT_FIELD;
  return (
    <div class="pager">
      <FilterForm isApplied={typed === field} apply={() => setField(typed)}>
        <Field label="Reported field">
          <input class="mono" placeholder={DEFAULT_FIELD} {...bind("field")} />
        </Field>
      </FilterForm>
    </div>
  );
}

export function Versions(): VNode {
  const [field, setField] = useParameter("field", DEFAULT_FIELD);
  // The broker reads the state of every device for this.
  const census = useGet<Census>(path("firmware-versions", { field }), 10_000);
  return (
    <Card title="Versions in the fleet" flush>
      <When of={census}>
        {(data) =>
          data.versions.length === 0 ? (
            <Empty title="No device reports a version">
              A device reports its version in its state, such as{" "}
              <code>{JSON.stringify({ [field]: "1.4.2" })}</code>.
            </Empty>
          ) : (
            <VersionTable {...data} />
          )
        }
      </When>
      <FieldForm field={field} setField={setField} />
    </Card>
  );
}
