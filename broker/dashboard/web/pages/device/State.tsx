// A device's reported and desired values.
import type { VNode } from "preact";
import { call, path } from "../../api/client";
import { useAction, useDraft } from "../../api/hooks";
import { may } from "../../api/session";
import type { DeviceState, Json } from "../../api/types";
import { leaves, valueText } from "../../ui/format";
import { Field, Form } from "../../ui/forms";
import { Badge, Card, Empty, Failure, Table, Time } from "../../ui/parts";

/** A key with a dot is quoted as in a condition, because it differs from the nested field. */
function fieldsIn(section: Json): Map<string, Json> {
  return new Map(leaves(section, (key) => (/[."]/.test(key) ? JSON.stringify(key) : key)));
}

function StateTable({ state }: { state: DeviceState }) {
  const reported = fieldsIn(state.reported);
  const desired = fieldsIn(state.desired);
  const pending = fieldsIn(state.delta);
  const times = fieldsIn(state.metadata.reported);
  const names = [...new Set([...reported.keys(), ...desired.keys()])].sort();
  if (names.length === 0) {
    return (
      <Empty title="Nothing reported">
        A rule with <code>to $state</code> merges the device's telemetry into its state.
      </Empty>
    );
  }
  const hasDesired = desired.size > 0;
  return (
    <Table columns={["Field", "Reported", ...(hasDesired ? ["Desired"] : []), "Updated"]}>
      {names.map((name) => (
        <tr key={name}>
          <td class="text">{name}</td>
          <td class="text mono">{valueText(reported.get(name) ?? "")}</td>
          {hasDesired && (
            <td class="text mono">
              {valueText(desired.get(name) ?? "")}{" "}
              {pending.has(name) && <Badge state="pending" tone="warn" />}
            </td>
          )}
          <td class="muted">
            <Time at={Number(times.get(name))} />
          </td>
        </tr>
      ))}
    </Table>
  );
}

function DesiredForm({ id }: { id: string }) {
  const { values, set, bind } = useDraft({ desired: "" });
  const { run, busy, error } = useAction();
  const save = async () => {
    try {
      JSON.parse(values.desired);
    } catch {
      throw new Error('The desired values must be JSON, such as {"locked": true}.');
    }
    if (values.desired.trim() === "null") {
      throw new Error('Name each value to remove, as in {"locked": null}.');
    }
    // As typed, so that numbers keep their digits.
    await call("PATCH", path(["devices", id, "state"]), `{"desired":${values.desired}}`);
    set({ desired: "" });
  };
  return (
    <div class="pager">
      <Form onSubmit={() => run(save)}>
        <div class="inline-fields">
          <Field label="Desired values">
            <input
              class="mono"
              required
              placeholder='{"locked": true}; null removes a value'
              {...bind("desired")}
            />
          </Field>
          <button disabled={busy}>Set desired</button>
        </div>
        <Failure error={error} />
      </Form>
    </div>
  );
}

export function State({ id, state }: { id: string; state: DeviceState }): VNode {
  return (
    <Card title="State" flush>
      <StateTable state={state} />
      {may("updateState") && <DesiredForm id={id} />}
    </Card>
  );
}
