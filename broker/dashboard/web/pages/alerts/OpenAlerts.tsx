import type { ComponentChildren, VNode } from "preact";
import { call, path } from "../../api/client";
import { useAction, useGet, usePoll, useHasMoved } from "../../api/hooks";
import { may } from "../../api/session";
import type { OpenAlert, Schema } from "../../api/types";
import { Store, useStore } from "../../store";
import { number, readings } from "../../ui/format";
import { usePager } from "../../ui/forms";
import { Card, Count, DeviceLink, Empty, Failure, Table, Time, When } from "../../ui/parts";

type Page = Schema<"OpenAlerts">;

const acknowledgements = new Store(0);

/** The number of open alerts that nobody has acknowledged. An outage is left to the page's banner. */
export function NewAlertCount(): VNode | null {
  const url = path("open-alerts", { sort: "inbox", limit: 1 });
  const key = String(useStore(acknowledgements));
  const { data } = usePoll(
    may("listOpenAlerts") ? key : null,
    () => call<Page>("GET", url).catch(() => null),
    5000,
  );
  if (data === undefined) return null;
  const isPartial = !data || Boolean(data.missing_lanes);
  const count = data?.unacknowledged ?? 0;
  if (count === 0 && !isPartial) return null;
  return (
    <span class="badge bad count" title="Open alerts that nobody has acknowledged">
      {count === 0 ? "?" : (isPartial ? "≥ " : "") + number(count)}
    </span>
  );
}

/** With `device`, it shows only that device's alerts, and nothing if there are none. */
export function OpenAlerts(props: {
  limit: number;
  device?: string;
  alert?: string;
  acknowledged?: string;
  tools?: ComponentChildren;
}): VNode | null {
  const { tools, ...query } = props;
  const pager = usePager("open-alerts", JSON.stringify(query));
  const list = path("open-alerts", { ...query, sort: "inbox", after: pager.after });
  const page = useGet<Page>(list, 3000);
  const onAcknowledged = () => {
    page.reload();
    acknowledgements.set(acknowledgements.value + 1);
  };
  const action = useAction();
  const rows = page.data?.alerts.map(({ alert, device }) => `${alert}/${device}`) ?? [];
  const hasMoved = useHasMoved(rows);
  const hasNone = !page.data?.alerts.length && !page.gap && !page.error;
  if (query.device && !pager.after && hasNone) return null;
  const acknowledgement = (
    { device, alert, acknowledged_at, acknowledged_by }: OpenAlert,
    row: number,
  ) => {
    if (acknowledged_at) {
      return (
        <span class="name muted">
          <Time at={acknowledged_at} /> by {acknowledged_by?.replace(/^\w+:(?!\d+$)/, "")}
        </span>
      );
    }
    if (!may("acknowledgeAlert")) return <span class="muted">no</span>;
    const url = path(["devices", device, "alerts", alert, "acknowledge"]);
    return (
      <button
        type="button"
        disabled={action.busy || hasMoved(row)}
        onClick={() => action.run(() => call("POST", url).then(onAcknowledged))}
      >
        Acknowledge
      </button>
    );
  };
  return (
    <Card title="Open alerts" tools={tools} flush>
      <Failure error={action.error} />
      <When of={page}>
        {({ alerts, next, total }) => (
          <>
            {alerts.length === 0 ? (
              pager.empty(
                <Empty
                  brief
                  title={
                    query.acknowledged || query.alert
                      ? "No open alert matches."
                      : "No alert is open."
                  }
                />,
              )
            ) : (
              <Table
                wraps
                columns={[
                  "Alert",
                  ...(query.device ? [] : ["Device"]),
                  "Raised",
                  "Values",
                  "Acknowledged",
                ]}
              >
                {alerts.map((each, row) => (
                  <tr key={rows[row]}>
                    <td>
                      <span class={`badge ${each.acknowledged_at ? "plain" : "bad"}`}>
                        {each.alert}
                      </span>
                    </td>
                    {!query.device && (
                      <td>
                        <DeviceLink id={each.device} />
                      </td>
                    )}
                    <td>
                      <Time at={each.raised_at} />
                    </td>
                    <td class="text">{readings(each.values)}</td>
                    <td>{acknowledgement(each, row)}</td>
                  </tr>
                ))}
              </Table>
            )}
            {total !== undefined && total > alerts.length && (
              <p class="pager muted">
                <Count of={total} /> in all. The newest that nobody has acknowledged come first.
              </p>
            )}
            {pager.controls(next)}
          </>
        )}
      </When>
    </Card>
  );
}
