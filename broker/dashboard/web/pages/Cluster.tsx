import type { VNode } from "preact";
import { get, path } from "../api/client";
import { usePoll } from "../api/hooks";
import type { Lane, Member, Members, Schema, Status } from "../api/types";
import { count, roughDuration } from "../ui/format";
import { Message } from "../ui/Message";
import { Badge, Card, Facts, Note, PageHead, Progress, useIsUncertain, When } from "../ui/parts";
import { DrainControl, responds } from "./DrainControl";
import { NodeUsage, UsageLegend } from "./NodeUsage";

const COLORS = 6; // series-0 to series-5 in style.css.

interface View extends Members {
  lanes: Lane[];
  /** Set if the node is not a member of a cluster. */
  alone?: Status;
}

async function load(): Promise<View> {
  const [members, { lanes }] = await Promise.all([
    get<Members>(path("nodes")),
    get<Schema<"Lanes">>(path("lanes")),
  ]);
  const alone = members.nodes.length === 0 ? await get<Status>(path("status")) : undefined;
  return { ...members, lanes, alone };
}

function colorOf(view: View, node: number): string {
  return `series-${view.nodes.findIndex(({ number }) => number === node) % COLORS}`;
}

/** Returns "4 (node-2)". The number alone does not identify a machine. */
function labelOf(view: View, node: number): string {
  const member = view.nodes.find(({ number }) => number === node);
  return member ? `${node} (${member.name ?? member.address})` : String(node);
}

function NodeCard({ view, member }: { view: View; member: Member }) {
  const { number, state, replicas } = member;
  const isReached = state === "self" || member.linked;
  const inSync = isReached ? view.lanes.filter((lane) => lane.in_sync?.includes(number)).length : 0;
  const isStale = useIsUncertain();
  const badges = (
    <>
      {state === "self" && <Badge state="this node" />}
      {member.witness && <Badge state="witness" />}
      <Badge state={isStale ? "unknown" : state === "self" ? "alive" : state} />
    </>
  );
  return (
    <Card title={`Node ${number}`} tools={badges}>
      <div class="stack">
        <NodeUsage usage={responds(member) ? member.usage : undefined} />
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
        {isReached && (
          <DrainControl
            node={number}
            label={labelOf(view, number)}
            others={view.nodes.filter((each) => each !== member)}
          />
        )}
      </div>
    </Card>
  );
}

function SingleNode({ status }: { status: Status }) {
  return (
    <>
      <Card title="This node">
        <div class="stack">
          <NodeUsage usage={status.usage} />
          <Facts
            rows={[
              ["Version", status.node.version],
              ["Running for", roughDuration(status.node.uptime_s)],
            ]}
          />
        </div>
      </Card>
      <UsageLegend />
      <Note tone="plain">
        This node runs alone. Three nodes with a <code>cluster</code> section keep every message on
        three disks. To try that on one machine, run <code>deploy/cluster.sh</code>.
      </Note>
    </>
  );
}

function Replication({ view }: { view: View }) {
  if (!view.replication) {
    return <Note tone="warn">This cluster is not replicated: each lane is on one node only.</Note>;
  }
  const { complete, degraded, leaderless } = view.replication;
  const total = complete + degraded + leaderless;
  const label = `${complete} of ${total} lanes have all their replicas`;
  const badge =
    complete === total ? (
      <Badge state="complete" tone="good" />
    ) : (
      <Badge state="incomplete" tone="warn" />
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
        {(view) => (
          <>
            {(view.alone ?? view).problems.map((problem) => (
              <Note key={problem} tone="bad">
                <Message text={problem} />
              </Note>
            ))}
            {view.alone ? (
              <SingleNode status={view.alone} />
            ) : (
              <>
                <div class="nodes">
                  {view.nodes.map((member) => (
                    <NodeCard key={member.number} view={view} member={member} />
                  ))}
                </div>
                <UsageLegend />
                <Replication view={view} />
                <Lanes view={view} />
              </>
            )}
          </>
        )}
      </When>
    </>
  );
}
