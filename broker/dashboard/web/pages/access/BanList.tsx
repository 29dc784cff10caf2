// All bans that are in force.
import type { VNode } from "preact";
import { path } from "../../api/client";
import { useGet } from "../../api/hooks";
import { may } from "../../api/session";
import type { Schema } from "../../api/types";
import { Cell } from "../../ui/Cell";
import { moment } from "../../ui/format";
import { usePager } from "../../ui/forms";
import { Card, DeviceLink, Empty, Table, When } from "../../ui/parts";
import { nounOf, RemoveBan } from "../device/Bans";

function Row({ ban, reload }: { ban: Schema<"Ban">; reload: () => void }) {
  const { kind, value, only_user, expires_at } = ban;
  return (
    <tr>
      <td>{kind === "client" ? <DeviceLink id={value} /> : <span class="name">{value}</span>}</td>
      <Cell label="Kind">{nounOf(ban) + (only_user ? `, only of the user ${only_user}` : "")}</Cell>
      <Cell label="Reason">{ban.reason_text}</Cell>
      <Cell label="Since">{moment(ban.created_at)}</Cell>
      <Cell label="Ends">{expires_at ? moment(expires_at) : "never"}</Cell>
      {may("deleteBan") && (
        <td class="number">
          <RemoveBan ban={ban} onDone={reload} />
        </td>
      )}
    </tr>
  );
}

export function BanList(): VNode {
  const pager = usePager("bans");
  const page = useGet<Schema<"Bans">>(path("bans", { limit: 50, after: pager.after }), 5000);
  const actions = may("deleteBan") ? ["Actions>"] : [];
  return (
    <Card title="Bans" flush>
      <When of={page}>
        {({ bans, next }) => (
          <>
            {bans.length === 0 ? (
              pager.empty(<Empty brief title="No ban is in force." />)
            ) : (
              <Table wraps columns={["Banned", "Kind", "Reason", "Since", "Ends", ...actions]}>
                {bans.map((ban) => (
                  <Row key={`${ban.kind}/${ban.value}`} ban={ban} reload={page.reload} />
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
