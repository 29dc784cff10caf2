import type { VNode } from "preact";
import type { AlertEvent } from "../../api/types";
import { moment, readings, words } from "../../ui/format";
import { Badge, DeviceLink, Table } from "../../ui/parts";

/** `subject` is the column in which the events differ. */
export function EventTable(props: { events: AlertEvent[]; subject: "Alert" | "Device" }): VNode {
  return (
    <Table columns={["Time", props.subject, "Event", "Values"]}>
      {props.events.map(
        ({ at, alert, device, event, values, reason, feature, tags, late }, index) => (
          <tr key={index}>
            <td>{moment(at)}</td>
            <td class="brief">
              {props.subject === "Device" ? (
                <DeviceLink id={device} />
              ) : (
                <span class="name">{alert}</span>
              )}
            </td>
            <td>
              <Badge state={event} tone={event === "raised" ? "bad" : "good"} />{" "}
              {late && <Badge state="late" />}
            </td>
            <td class="text">
              {[feature, reason ? words(reason) : readings(values), tags && readings(tags)]
                .filter(Boolean)
                .join("; ")}
            </td>
          </tr>
        ),
      )}
    </Table>
  );
}
