// The drain of one member of the cluster: its progress, and the button that starts or undoes it.
import type { VNode } from "preact";
import { call, get, path } from "../api/client";
import { useGet, usePoll } from "../api/hooks";
import { may } from "../api/session";
import type { Drain, Member } from "../api/types";
import { count } from "../ui/format";
import { ConfirmButton } from "../ui/forms";
import { Message } from "../ui/Message";
import { Note, useIsUncertain, When } from "../ui/parts";

/** The link to a node that hangs stays open for a while, so the link alone does not tell. */
export function responds({ state, linked }: Member): boolean {
  return state === "self" || (linked && state === "alive");
}

/** Asks the member itself, because the list of an unreplicated cluster does not show drains. */
async function acceptsClients(member: Member): Promise<boolean> {
  if (member.witness || !responds(member)) return false;
  return !(await get<Drain>(path("drain", { node: member.number }))).draining;
}

function DrainEffect({ others }: { others: Member[] }) {
  const accepting = usePoll("others", () => Promise.all(others.map(acceptsClients)));
  return (
    <When of={accepting}>
      {(answers) =>
        answers.includes(true) ? (
          "The node hands its lanes to the other nodes and disconnects its MQTT clients."
        ) : (
          <Note tone="bad">
            No other node accepts clients. This drain disconnects all MQTT clients, and no node will
            serve them until you undo a drain.
          </Note>
        )
      }
    </When>
  );
}

function DrainProgress({ drain }: { drain: Drain }) {
  const { safe, lanes = 0, connections = 0, spooled = 0 } = drain;
  const obstacle = drain.explain ?? drain.failure;
  return (
    <Note tone={safe ? "good" : "warn"}>
      {safe
        ? "Drained. It is safe to stop this node."
        : `Draining: ${count(lanes, "lane")} and ${count(connections, "client")} left.`}
      {spooled > 0 && <p>It stores {count(spooled, "message")} for unreachable nodes.</p>}
      {obstacle && (
        <p>
          <Message text={obstacle} />
        </p>
      )}
    </Note>
  );
}

export function DrainControl(props: {
  node: number;
  label: string;
  others: Member[];
}): VNode | null {
  const { node, label, others } = props;
  const url = path("drain", { node });
  const { data: drain, error, reload } = useGet<Drain>(url);
  const isStale = useIsUncertain() || error !== undefined;
  if (!drain) return null;
  return (
    <>
      {drain.draining &&
        (isStale ? (
          <Note tone="warn">It is unknown whether this node can be stopped.</Note>
        ) : (
          <DrainProgress drain={drain} />
        ))}
      {may("startDrain") && (
        <div class="row">
          <ConfirmButton
            key={drain.draining}
            title={drain.draining ? `Use node ${label} again?` : `Drain node ${label}?`}
            verb={drain.draining ? "Undo drain" : "Drain"}
            work={() => call(drain.draining ? "DELETE" : "POST", url).then(reload)}
          >
            {drain.draining ? "The node accepts clients again." : <DrainEffect others={others} />}
          </ConfirmButton>
        </div>
      )}
    </>
  );
}
