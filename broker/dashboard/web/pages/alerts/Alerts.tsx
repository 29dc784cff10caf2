// The open alerts, and the definitions of alerts and trips.
import type { VNode } from "preact";
import { listDefinitions } from "../../api/definitions";
import { usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import { href, useParameter } from "../../router";
import { linesOf } from "../../ui/format";
import { Choice } from "../../ui/forms";
import { Card, Empty, Note, PageHead, Table, When } from "../../ui/parts";
import { ALERT, TRIP, type Kind } from "./kinds";
import { OpenAlerts } from "./OpenAlerts";

function Definitions({ kind }: { kind: Kind }) {
  const list = usePoll(kind.collection, () => listDefinitions(kind.collection), 3000);
  const used = kind.options.filter(({ key }) => list.data?.some((each) => key in each));
  const add = may(kind.put) && (
    <a class="button" href={href(kind.noun)}>
      New {kind.noun}
    </a>
  );
  return (
    <Card title={kind.title} tools={add} flush>
      {list.data?.map(
        ({ name, problem }) =>
          problem && (
            <Note key={name} tone="warn">
              {problem}
            </Note>
          ),
      )}
      <When of={list}>
        {(definitions) =>
          definitions.length === 0 ? (
            <Empty title={`No ${kind.noun} is defined`}>{kind.purpose}</Empty>
          ) : (
            <Table columns={["Name", ...used.map(({ label }) => label)]}>
              {definitions.map((each) => (
                <tr key={each.name}>
                  <td>
                    <a class="name" href={href(kind.noun, each.name)}>
                      {each.name}
                    </a>
                  </td>
                  {used.map(({ key }) => (
                    <td key={key} class="text mono">
                      {linesOf(each[key]) || <span class="muted">–</span>}
                    </td>
                  ))}
                </tr>
              ))}
            </Table>
          )
        }
      </When>
    </Card>
  );
}

function Inbox() {
  const [alert, setAlert] = useParameter("alert");
  const [acknowledged, setAcknowledged] = useParameter("acknowledged");
  const names = usePoll("names", () => listDefinitions("alerts"), 10_000).data ?? [];
  const states: [string, string][] = [
    ["", "All"],
    ["false", "New"],
    ["true", "Acknowledged"],
  ];
  const tools = (
    <>
      <select
        aria-label="Alert"
        value={alert}
        onInput={(event) => setAlert(event.currentTarget.value)}
      >
        <option value="">All alerts</option>
        {names.map(({ name }) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      <Choice label="Acknowledgement" options={states} value={acknowledged} set={setAcknowledged} />
    </>
  );
  return <OpenAlerts limit={25} alert={alert} acknowledged={acknowledged} tools={tools} />;
}

export function Alerts(): VNode {
  return (
    <>
      <PageHead title="Alerts">
        <a class="button" href={href("zones")}>
          Zones
        </a>
      </PageHead>
      <Inbox />
      <Definitions kind={ALERT} />
      <Definitions kind={TRIP} />
    </>
  );
}
