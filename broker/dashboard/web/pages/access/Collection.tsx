// One of the paged lists of the Access page, with a button to add an entry and one to remove each.
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../../api/client";
import { useGet } from "../../api/hooks";
import { Cell } from "../../ui/Cell";
import { Check, ConfirmButton, usePager } from "../../ui/forms";
import { Card, Empty, Note, Table, When } from "../../ui/parts";

type Entry = { name: string; problem?: string };

interface Removal<T> {
  verb: string;
  effect: string;
  /** Returns a warning about the removal of this entry, if there is one. */
  warning?: (entry: T) => string | undefined;
  /** Returns a checkbox for the dialog, which sets a parameter of the request. */
  option?: (entry: T) => { label: string; parameter: string } | undefined;
  onDone?: (answer: unknown) => void;
}

function RemoveButton<T extends Entry>(
  props: Removal<T> & { list: string; entry: T; reload: () => void },
) {
  const { entry, verb } = props;
  const [isChosen, setChosen] = useState(false);
  const option = props.option?.(entry);
  const warning = props.warning?.(entry);
  const query = option && isChosen ? { [option.parameter]: true } : {};
  const remove = () =>
    call("DELETE", path([props.list, entry.name], query))
      .then(props.onDone)
      .then(props.reload);
  return (
    <ConfirmButton title={`${verb} ${entry.name}?`} verb={verb} isDestructive work={remove}>
      <div class="stack">
        <p>{props.effect}</p>
        {warning && <Note tone="warn">{warning}</Note>}
        {option && <Check label={option.label} on={isChosen} set={setChosen} />}
      </div>
    </ConfirmButton>
  );
}

export function Collection<T extends Entry>(props: {
  title: string;
  /** In the path, and in the answer. */
  name: string;
  empty: string;
  columns: string[];
  cells: (entry: T) => ComponentChildren[];
  /** Returns the button that adds an entry, or with an entry the one that changes it. */
  editor: (onSaved: () => void, entry?: T) => ComponentChildren;
  removal: Removal<T>;
}): VNode {
  const { name, removal } = props;
  const pager = usePager(name);
  const page = useGet<Record<string, unknown>>(path(name, { limit: 50, after: pager.after }), 5000);
  const row = (entry: T) => (
    <tr key={entry.name}>
      <td>
        <span class="name">{entry.name}</span>
        {entry.problem && <p class="detail">{entry.problem}</p>}
      </td>
      {props.cells(entry).map((cell, index) => (
        <Cell key={index} label={props.columns[index] ?? ""}>
          {cell}
        </Cell>
      ))}
      <td class="number">
        {props.editor(page.reload, entry)}{" "}
        <RemoveButton {...removal} list={name} entry={entry} reload={page.reload} />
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
