import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { useAction, usePoll, type Loaded } from "../../api/hooks";
import type { Device } from "../../api/types";
import { useParameter } from "../../router";
import { useStore } from "../../store";
import { number } from "../../ui/format";
import { usePager } from "../../ui/forms";
import { nameTag } from "../../ui/names";
import { Card, Empty, Failure, Note, When } from "../../ui/parts";
import { useIsBanned } from "./bans";
import { DeviceTable } from "./DeviceTable";
import { exportDevices } from "./export";
import { isBrokerOrder, sortDevices, type Order } from "./order";
import { loadAll, loadPage, namesOf, PAGE_ROWS } from "./selection";
import type { AlertsByDevice, DevicePage, Selection } from "./selection";
import { tagColumns, useTagSample, withoutRepeats } from "./tagColumns";

const SORTED_MAX = 50_000;

/** `sortedOnly` is the number of sorted devices, if the selection has more. */
type Rows = DevicePage & { sortedOnly?: number };

function useOrder(): [Order, (order: Order) => void] {
  const [column, setColumn] = useParameter("sort", "id");
  const [reverse, setReverse] = useParameter("reverse");
  const set = (order: Order) => {
    setColumn(order.column);
    setReverse(order.isReversed ? "true" : "");
  };
  return [useMemo(() => ({ column, isReversed: reverse === "true" }), [column, reverse]), set];
}

/** In an order of the browser, `after` and `next` are the numbers of rows. */
function useRows(
  selection: Selection,
  order: Order,
  after?: string,
  alerts?: AlertsByDevice,
): Loaded<Rows> {
  const isPaged = isBrokerOrder(order);
  const page = usePoll(
    isPaged ? JSON.stringify([selection, order, after]) : null,
    (read) => loadPage(read, { ...selection, sort: order.column }, after),
    3000,
  );
  const all = usePoll(
    isPaged ? null : JSON.stringify(selection),
    (read) => loadAll(read, selection, SORTED_MAX),
    ({ devices }) => 3000 + 2 * devices.length,
  );
  const sorted = useMemo(
    () => all.data && sortDevices(all.data.devices, order, alerts),
    [all.data, order, alerts],
  );
  if (isPaged) return page;
  const end = Number(after ?? 0) + PAGE_ROWS;
  const data = sorted && {
    devices: sorted.slice(end - PAGE_ROWS, end),
    next: end < sorted.length ? String(end) : null,
    sortedOnly: all.data?.next ? sorted.length : undefined,
  };
  return { ...all, data };
}

function NoDevices({ selection: { search, find, connected, where } }: { selection: Selection }) {
  return search || find || connected || where ? (
    <Empty title="No device matches">Change the search or the filter.</Empty>
  ) : (
    <Empty title="No devices yet">
      A device appears when it connects. To simulate some, run <code>naru fleet</code>.
    </Empty>
  );
}

export function DeviceList(props: {
  selection: Selection;
  chosenTags: string[];
  alerts: Loaded<AlertsByDevice>;
}): VNode {
  const { selection, alerts } = props;
  const [order, setOrder] = useOrder();
  const pager = usePager("devices", JSON.stringify([selection, order]));
  const rows = useRows(selection, order, pager.after, alerts.data);
  const naming = useStore(nameTag);
  const exporting = useAction();
  // The headings stay while another order loads, so that the focus stays on the pressed one.
  const hadRows = useRef(false);
  if (rows.data || rows.error) hadRows.current = Boolean(rows.data?.devices.length);
  const hasTable = hadRows.current;
  const tagsOf = (devices: Device[]) =>
    tagColumns(devices, props.chosenTags, selection.find, order);
  const tags = tagsOf(useTagSample(selection));
  const isBanned = useIsBanned();
  const save = () =>
    exportDevices(selection, order, (all) => withoutRepeats([naming, ...tagsOf(all)]));
  const exportButton = (
    <button type="button" aria-busy={exporting.busy} onClick={() => exporting.run(save)}>
      {exporting.busy ? "Exporting…" : "Export CSV"}
    </button>
  );
  return (
    <Card title="Devices" tools={hasTable && exportButton} flush>
      <Failure error={exporting.error} />
      {hasTable && alerts.error && <Note tone="warn">The open alerts could not be read.</Note>}
      {rows.data?.sortedOnly && (
        <Note tone="warn">
          Only the first {number(rows.data.sortedOnly)} devices by id are sorted and listed. Narrow
          the selection, or export it.
        </Note>
      )}
      {hasTable && (
        <DeviceTable
          devices={rows.data?.devices ?? []}
          signals={namesOf(selection.signals)}
          tags={tags}
          alerts={alerts.data}
          isBanned={isBanned}
          order={order}
          setOrder={setOrder}
        />
      )}
      <When of={rows}>
        {({ devices, next }) => (
          <>
            {devices.length === 0 && pager.empty(<NoDevices selection={selection} />)}
            {pager.controls(next)}
          </>
        )}
      </When>
    </Card>
  );
}
