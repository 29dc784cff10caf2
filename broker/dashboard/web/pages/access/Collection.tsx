// One of the paged lists of the Access page, with a button to add an entry and one to remove each.
import type { ComponentChildren, VNode } from "preact";
import { call, path } from "../../api/client";
import { useGet } from "../../api/hooks";
import { ConfirmButton, usePager } from "../../ui/forms";
import { Card, Empty, Table, When } from "../../ui/parts";

type Entry = { name: string; problem?: string };

export function Collection<T extends Entry>(props: {
  title: string;
  /** In the path, and in the answer. */
  name: string;
  empty: string;
  columns: string[];
  cells: (entry: T) => ComponentChildren[];
  /** Returns the button that adds an entry, or with an entry the one that changes it. */
  editor: (onSaved: () => void, entry?: T) => ComponentChildren;
  removal: { verb: string; effect: string; onDone?: (answer: unknown) => void };
}): VNode {
  const { name, removal } = props;
  const pager = usePager(name);
  const page = useGet<Record<string, unknown>>(path(name, { limit: 50, after: pager.after }), 5000);
  const remove = (entry: T) =>
    call("DELETE", path([name, entry.name]))
      .then(removal.onDone)
      .then(page.reload);
  const row = (entry: T) => (
    <tr key={entry.name}>
      <td>
        <span class="name">{entry.name}</span>
        {entry.problem && <p class="detail">{entry.problem}</p>}
      </td>
      {props.cells(entry).map((cell, index) => (
        <td key={index} class="text">
          {cell}
        </td>
      ))}
      <td class="number">
        {props.editor(page.reload, entry)}{" "}
        <ConfirmButton
          title={`${removal.verb} ${entry.name}?`}
          verb={removal.verb}
          isDestructive
          work={() => remove(entry)}
        >
          {removal.effect}
        </ConfirmButton>
      </td>
    </tr>
  );
  return (
    <Card title={props.title} tools={props.editor(page.reload)} flush>
      <When of={page}>
        {(data) => {
          const entries = data[name] as T[];
          return (
            <>
              {entries.length === 0 ? (
                pager.empty(<Empty brief title={props.empty} />)
              ) : (
                <Table wraps columns={["Name", ...props.columns, "Actions>"]}>
                  {entries.map(row)}
                </Table>
              )}
              {pager.controls(data.next as string | undefined)}
            </>
          );
        }}
      </When>
    </Card>
  );
}
