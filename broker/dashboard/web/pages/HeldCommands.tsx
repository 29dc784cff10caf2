// The commands that wait for an operator after a restore or a start with a wrong clock.
import type { VNode } from "preact";
import { call, path } from "../api/client";
import { useGet } from "../api/hooks";
import { may } from "../api/session";
import type { Schema } from "../api/types";
import { count, moment, words } from "../ui/format";
import { ConfirmButton } from "../ui/forms";
import { Card, DeviceLink, Table } from "../ui/parts";

const SHOWN_MAX = 50;

export function HeldCommands(): VNode | null {
  const { data, reload } = useGet<Schema<"HeldCommands">>(path("held-commands"), 5000);
  if (!data?.count) return null;
  const all = count(data.count, "held command");
  const decide = (verb: string, now?: number) =>
    call("POST", path(["held-commands", verb], { now })).then(reload);
  const tools = (
    <>
      <small>{all}</small>
      {may("releaseHeldCommands") && (
        <>
          <ConfirmButton title={`Cancel ${all}?`} verb="Cancel all" work={() => decide("cancel")}>
            None of them reaches its device.
          </ConfirmButton>
          <ConfirmButton
            title={`Release ${all}?`}
            verb="Release all"
            isDestructive
            work={() => decide("release", Date.now())}
          >
            Each one that has not expired goes to its device, also if the device has carried it out
            before.{data.warnings?.map((each) => ` Note that ${each}.`)}
          </ConfirmButton>
        </>
      )}
    </>
  );
  return (
    <Card title="Held commands" tools={tools} flush>
      <Table columns={["Command", "Device", "Created", "Reason"]}>
        {data.commands?.slice(0, SHOWN_MAX).map(({ device, id, name, created_at, reason }) => (
          <tr key={`${device}/${id}`}>
            <td>
              <span class="name">{name}</span>
            </td>
            <td>{device ? <DeviceLink id={device} /> : "campaign"}</td>
            <td>{moment(created_at)}</td>
            <td>{words(reason)}</td>
          </tr>
        ))}
      </Table>
      {data.count > SHOWN_MAX && (
        <p class="pager muted">
          These are the first {SHOWN_MAX} of {all}. <code>naru held</code> lists more.
        </p>
      )}
    </Card>
  );
}
