import type { VNode } from "preact";
import { call, path } from "../../api/client";
import { useAction, usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { Schema } from "../../api/types";
import { href } from "../../router";
import { Badge, Card, Failure, PageHead, Table, useCount, When } from "../../ui/parts";
import { DeadLetters } from "./DeadLetters";
import { Diagram } from "./Diagram";
import { type Flow, loadFlow } from "./flow";
import { Loss } from "./Loss";

function Connectors({ flow, reload }: { flow: Flow; reload: () => void }) {
  const action = useAction();
  const count = useCount();
  const rows = [
    ...flow.sinks.map((each) => ({ ...each, role: "sink" })),
    ...flow.sources.map((each) => ({ ...each, role: "source" })),
  ];
  if (rows.length === 0) return null;
  const toggle = (name: string, verb: string) =>
    action.run(async () => {
      const { stored } = await call<Schema<"SinkSwitch">>("POST", path(["sinks", name, verb]));
      reload();
      if (stored === false) {
        throw new Error(
          `The change is not stored, so a restart can undo it. Repeat it with \`naru sinks ${verb} ${name}\`.`,
        );
      }
    });
  return (
    <Card title="Sinks and sources" flush>
      <Failure error={action.error} />
      {rows.map((each) => (
        <Loss key={`${each.role} ${each.name}`} of={each} />
      ))}
      <Table columns={["Name", "Kind", "State", "Per second>", "Lag>", "Last error", ""]}>
        {rows.map(({ name, role, kind, state, lag, last_error }) => (
          <tr key={`${role} ${name}`}>
            <td>{name}</td>
            <td>{`${kind} ${role}`}</td>
            <td>
              <Badge state={state} />
            </td>
            <td class="number">{count(flow.rates.get(`${role} ${name}`) ?? 0)}</td>
            <td class="number">{count(lag)}</td>
            <td class="text">{last_error}</td>
            <td class="number">
              {role === "sink" && may("pauseSink") && (
                <button
                  type="button"
                  onClick={() => toggle(name, state === "paused" ? "resume" : "pause")}
                >
                  {state === "paused" ? "Resume" : "Pause"}
                </button>
              )}
            </td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}

export function Pipeline(): VNode {
  const loaded = usePoll("flow", loadFlow);
  return (
    <>
      <PageHead title="Pipeline">
        <a class="button" href={href("streams")}>
          Read a stream
        </a>
        {may("putSink") && (
          <a class="button" href={href("sinks")}>
            New sink
          </a>
        )}
        {may("putRule") && (
          <a class="button primary" href={href("rules")}>
            New rule
          </a>
        )}
      </PageHead>
      <When of={loaded}>
        {(flow) => (
          <>
            <div class="card">
              <Diagram flow={flow} />
            </div>
            <Connectors flow={flow} reload={loaded.reload} />
            <DeadLetters
              total={flow.streams.find(({ name }) => name === "dead-letter")?.records ?? 0}
            />
          </>
        )}
      </When>
    </>
  );
}
