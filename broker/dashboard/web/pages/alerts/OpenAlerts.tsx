import type { ComponentChildren, VNode } from "preact";
import { call, path } from "../../api/client";
import { useAction, useGet } from "../../api/hooks";
import { may } from "../../api/session";
import type { OpenAlert } from "../../api/types";
import { readings } from "../../ui/format";
import { usePager } from "../../ui/forms";
import { Card, DeviceLink, Empty, Failure, Table, Time, When } from "../../ui/parts";

type Page = { alerts: OpenAlert[]; next: string | null };

/** With `device`, it shows only that device's alerts, and nothing if there are none. */
export function OpenAlerts(props: {
  limit: number;
  device?: string;
  alert?: string;
  tools?: ComponentChildren;
}): VNode | null {
  const { tools, ...query } = props;
  const pager = usePager("");
  const page = useGet<Page>(path("open-alerts", { ...query, after: pager.after }), 3000);
  const action = useAction();
  const hasNone = !page.data?.alerts.length && !page.gap && !page.error;
  if (query.device && !pager.after && hasNone) return null;
  const acknowledgement = ({ device, alert, acknowledged_at, acknowledged_by }: OpenAlert) => {
    if (acknowledged_at) {
      return (
        <span class="name muted">
          <Time at={acknowledged_at} /> by {acknowledged_by?.replace(/^\w+:/, "")}
        </span>
      );
    }
    if (!may("acknowledgeAlert")) return <span class="muted">no</span>;
    const url = path(["devices", device, "alerts", alert, "acknowledge"]);
    return (
      <button
        type="button"
        disabled={action.busy}
        onClick={() => action.run(() => call("POST", url).then(page.reload))}
      >
        Acknowledge
      </button>
    );
  };
  return (
    <Card title="Open alerts" tools={tools} flush>
      <Failure error={action.error} />
      <When of={page}>
        {({ alerts, next }) => (
          <>
            {alerts.length === 0 ? (
              <Empty brief title="No alert is open." />
            ) : (
              <Table
                columns={[
                  "Alert",
                  ...(query.device ? [] : ["Device"]),
                  "Raised",
                  "Values",
                  "Acknowledged",
                ]}
              >
                {alerts.map((each) => (
                  <tr key={`${each.alert}/${each.device}`}>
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
                    <td>{acknowledgement(each)}</td>
                  </tr>
                ))}
              </Table>
            )}
            {pager.controls(next)}
          </>
        )}
      </When>
    </Card>
  );
}
