import type { VNode } from "preact";
import type { Device, Json } from "../../api/types";
import { useStore } from "../../store";
import { bytes, number, reading } from "../../ui/format";
import { Icon } from "../../ui/icons";
import { nameTag } from "../../ui/names";
import { Badge, DeviceLink, PresenceBadge, Time } from "../../ui/parts";
import { isDescending, signalOf, tagOf, type Order } from "./order";
import type { AlertsByDevice } from "./selection";

const NUMBER_COLUMNS = ["queued", "bytes_today", "bytes_month"];

interface Props {
  devices: Device[];
  signals: string[];
  tags: string[];
  alerts?: AlertsByDevice;
  isBanned: (device: Device) => boolean;
  order: Order;
  setOrder: (order: Order) => void;
}

function ValueCell({ value }: { value: Json }) {
  const text = reading(value ?? "–");
  return (
    <td>
      <span class="name" title={text}>
        {text}
      </span>
    </td>
  );
}

function AlertBadge({ names }: { names?: string[] }) {
  if (!names) return null;
  return (
    <span class="badge bad" title={names.join(", ")}>
      {names.length === 1 ? "alert" : `${names.length} alerts`}
    </span>
  );
}

export function DeviceTable(props: Props): VNode {
  const { devices, signals, tags, alerts, isBanned, order, setOrder } = props;
  const direction = isDescending(order) ? "descending" : "ascending";
  const heading = (column: string, label: string) => {
    const isSorted = column === order.column;
    return (
      <th
        key={column}
        scope="col"
        class={NUMBER_COLUMNS.includes(column) ? "number" : undefined}
        aria-sort={isSorted ? direction : undefined}
      >
        <button
          type="button"
          onClick={() => setOrder({ column, isReversed: isSorted && !order.isReversed })}
        >
          {label}
          <Icon name="chevron" />
        </button>
      </th>
    );
  };
  return (
    <div class="scroll" tabIndex={0}>
      <table class="sortable">
        <thead>
          <tr data-repeats>
            {heading(useStore(nameTag) ? "name" : "id", "Device")}
            {heading("status", "Status")}
            {signals.map((name) => heading(`signal.${name}`, name))}
            {tags.map((key) => heading(`tag.${key}`, key))}
            {heading("last_seen", "Last seen")}
            {heading("queued", "Backlog")}
            {heading("bytes_today", "Data today")}
            {heading("bytes_month", "This month")}
          </tr>
        </thead>
        <tbody>
          {devices.map((device) => (
            <tr key={device.id}>
              <td>
                <DeviceLink id={device.id} tags={device.tags} />
              </td>
              <td>
                <PresenceBadge device={device} />{" "}
                {isBanned(device) && <Badge state="banned" tone="bad" />}{" "}
                <AlertBadge names={alerts?.get(device.id)} />
              </td>
              {signals.map((name) => (
                <ValueCell key={`signal.${name}`} value={signalOf(device, name)} />
              ))}
              {tags.map((key) => (
                <ValueCell key={`tag.${key}`} value={tagOf(device, key)} />
              ))}
              <td>
                <Time at={device.last_seen} />
              </td>
              <td class="number">{number(device.queued)}</td>
              <td class="number">{bytes(device.traffic?.today.bytes ?? 0)}</td>
              <td class="number">{bytes(device.traffic?.month.bytes ?? 0)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
