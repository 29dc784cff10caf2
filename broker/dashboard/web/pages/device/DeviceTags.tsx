import type { VNode } from "preact";
import { call, path } from "../../api/client";
import { useAction, useDraft, useGet } from "../../api/hooks";
import { may } from "../../api/session";
import type { Schema } from "../../api/types";
import { Field, Form } from "../../ui/forms";
import { Card, Empty, Failure, Table, When } from "../../ui/parts";

export function DeviceTags({ id }: { id: string }): VNode {
  const url = path(["devices", id, "tags"]);
  const loaded = useGet<Schema<"Tags">>(url, 5000);
  const { values, set, bind } = useDraft({ key: "", value: "" });
  const { run, busy, error } = useAction();
  const mayEdit = may("updateTags");
  // A patch of one key leaves alone what others have changed meanwhile.
  const patch = (key: string, value: string | null) =>
    call("PATCH", url, { tags: { [key]: value } }).then(loaded.reload);
  const save = () =>
    patch(values.key.trim(), values.value.trim()).then(() => set({ key: "", value: "" }));
  return (
    <Card title="Tags" flush>
      <When of={loaded}>
        {({ tags }) =>
          Object.keys(tags).length === 0 ? (
            <Empty brief title="No tags." />
          ) : (
            <Table columns={["Tag", "Value", ...(mayEdit ? ["Actions>"] : [])]}>
              {Object.entries(tags).map(([key, value]) => (
                <tr key={key}>
                  <td class="text">{key}</td>
                  <td class="text">{value}</td>
                  {mayEdit && (
                    <td class="number">
                      <button type="button" onClick={() => set({ key, value })}>
                        Edit
                      </button>{" "}
                      <button
                        type="button"
                        disabled={busy}
                        onClick={() => run(() => patch(key, null))}
                      >
                        Remove
                      </button>
                    </td>
                  )}
                </tr>
              ))}
            </Table>
          )
        }
      </When>
      {mayEdit && (
        <div class="pager">
          <Form onSubmit={() => run(save)}>
            <div class="inline-fields">
              <Field label="Tag">
                <input required placeholder="depot" {...bind("key")} />
              </Field>
              <Field label="Value">
                <input required placeholder="north" {...bind("value")} />
              </Field>
              <button disabled={busy}>Set tag</button>
            </div>
            <Failure error={error} />
          </Form>
        </div>
      )}
    </Card>
  );
}
