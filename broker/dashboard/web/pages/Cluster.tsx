import type { VNode } from "preact";
import { call, get, path } from "../api/client";
import { useGet, usePoll } from "../api/hooks";
import { may } from "../api/session";
import type { Drain, Lane, Member, Members } from "../api/types";
import { count, sentence } from "../ui/format";
import { ConfirmButton } from "../ui/forms";
import { Badge, Card, Empty, Facts, Note, PageHead, Progress, When } from "../ui/parts";

const COLORS = 6; // series-0 to series-5 in style.css.

interface View extends Members {
  lanes: Lane[];
}

async function load(): Promise<View> {
  const [members, { lanes }] = await Promise.all([
    get<Members>(path("nodes")),
    get<{ lanes: Lane[] }>(path("lanes")),
  ]);
  return { ...members, lanes };
}

function colorOf(view: View, node: number): string {
  return `series-${view.nodes.findIndex(({ number }) => number === node) % COLORS}`;
}

/** Returns "4 (node-2)". The number alone does not identify a machine. */
function labelOf(view: View, node: number): string {
  const member = view.nodes.find(({ number }) => number === node);
  return member ? `${node} (${member.name ?? member.address})` : String(node);
}

function DrainControl({ view, node }: { view: View; node: number }) {
  const url = path("drain", { node });
  const label = labelOf(view, node);
  const { data: drain, reload } = useGet<Drain>(url);
  if (!drain) return null;
  return (
    <>
      {drain.draining && (
        <Note tone={drain.safe ? "good" : "warn"}>
          {drain.safe
            ? "Drained. It is safe to stop this node."
            : `Draining: ${count(drain.lanes, "lane")} and ${count(drain.connections, "client")} left.`}
          {drain.failure && <p>{sentence(drain.failure)}</p>}
        </Note>
      )}
      {may("startDrain") && (
        <div class="row">
          <ConfirmButton
            key={drain.draining}
            title={drain.draining ? `Use node ${label} again?` : `Drain node ${label}?`}
            verb={drain.draining ? "Undo drain" : "Drain"}
            work={() => call(drain.draining ? "DELETE" : "POST", url).then(reload)}
          >
            {drain.draining
              ? "The node accepts clients again."
              : "The node hands its lanes to the other nodes and disconnects its MQTT clients."}
          </ConfirmButton>
        </div>
      )}
    </>
  );
}

function NodeCard({ view, member }: { view: View; member: Member }) {
  const { number, state, replicas } = member;
  const isReached = state === "self" || member.linked;
  const inSync = isReached ? view.lanes.filter((lane) => lane.in_sync?.includes(number)).length : 0;
  const badges = (
    <>
      {state === "self" && <Badge state="this node" />}
      {member.witness && <Badge state="witness" />}
      <Badge state={state === "self" ? "alive" : state} />
    </>
  );
  return (
    <Card title={`Node ${number}`} tools={badges}>
      <div class="stack">
        <Facts
          rows={[
            ["Name", member.name],
            ["Version", member.version],
            ["Address", member.address],
            ["Zone", member.zone],
            [
              "Leads",
              <>
                <i class={`swatch ${colorOf(view, number)}`} /> {count(member.lanes, "lane")}
              </>,
            ],
            [
              "Replicas in sync",
              replicas === undefined ? null : `${inSync} of ${Math.max(inSync, replicas)}`,
            ],
          ]}
        />
        {isReached && <DrainControl view={view} node={number} />}
      </div>
    </Card>
  );
}

function Replication({ view }: { view: View }) {
  if (!view.replication) {
    return <Note tone="warn">This cluster is not replicated: each lane is on one node only.</Note>;
  }
  const { complete, degraded, leaderless, settled } = view.replication;
  const total = complete + degraded + leaderless;
  const label = `${complete} of ${total} lanes have all their replicas`;
  const badge = (
    <Badge state={settled ? "complete" : "incomplete"} tone={settled ? "good" : "warn"} />
  );
  return (
    <Card title="Replication" tools={badge}>
      <div class="stack">
        <Progress
          label={label}
          total={total}
          parts={[
            ["good", complete],
            ["warn", degraded],
            ["bad", leaderless],
          ]}
        />
        <p>
          {label}.
          {degraded > 0 && ` ${degraded} are served, but a replica is missing or catching up.`}
          {leaderless > 0 && ` ${leaderless} have no leader and are not served.`}
        </p>
      </div>
    </Card>
  );
}

function Lanes({ view }: { view: View }) {
  const describe = ({ lane, node, replicas, in_sync }: Lane) =>
    `Lane ${lane}: ${node ? `led by node ${labelOf(view, node)}` : "no leader"}` +
    (replicas
      ? `; replicas on ${replicas.join(", ")}; in sync on ${in_sync?.join(", ") || "none"}`
      : "");
  const isBehind = ({ replicas = [], in_sync = [] }: Lane) => in_sync.length < replicas.length;
  return (
    <Card
      title="Lanes"
      tools={<small>Each square shows its lane's leader. A hatched one lacks a replica.</small>}
    >
      <ul class="lanes">
        {view.lanes.map((lane) => (
          <li
            key={lane.lane}
            class={`${lane.node ? colorOf(view, lane.node) : "leaderless"} ${isBehind(lane) ? "behind" : ""}`}
            title={describe(lane)}
          >
            {lane.node || "!"}
          </li>
        ))}
      </ul>
    </Card>
  );
}

export function Cluster(): VNode {
  const loaded = usePoll("cluster", load);
  return (
    <>
      <PageHead title="Cluster" />
      <When of={loaded}>
        {(view) =>
          view.nodes.length === 0 ? (
            <div class="card">
              <Empty title="This node runs alone">
                Three nodes with a <code>cluster</code> section keep every message on three disks.
                To try that on one machine, run <code>deploy/cluster.sh</code>.
              </Empty>
            </div>
          ) : (
            <>
              {view.problems.map((problem) => (
                <Note key={problem} tone="bad">
                  {sentence(problem)}
                </Note>
              ))}
              <Replication view={view} />
              <div class="nodes">
                {view.nodes.map((member) => (
                  <NodeCard key={member.number} view={view} member={member} />
                ))}
              </div>
              <Lanes view={view} />
            </>
          )
        }
      </When>
    </>
  );
}
