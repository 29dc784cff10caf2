// A device's reported and desired values.
import type { VNode } from "preact";
import { call, path } from "../../api/client";
import { useAction, useDraft } from "../../api/hooks";
import { may } from "../../api/session";
import type { DeviceState } from "../../api/types";
import { leaves, valueText } from "../../ui/format";
import { Field, Form } from "../../ui/forms";
import { Badge, Card, Empty, Failure, Table, Time } from "../../ui/parts";

function StateTable({ state }: { state: DeviceState }) {
  const reported = new Map(leaves(state.reported));
  const desired = new Map(leaves(state.desired));
  const pending = new Map(leaves(state.delta));
  const times = new Map(leaves(state.metadata.reported));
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
