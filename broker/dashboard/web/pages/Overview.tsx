import type { VNode } from "preact";
import { path } from "../api/client";
import { useGet, usePoll, type Read } from "../api/hooks";
import type { History, Sample, Status } from "../api/types";
import { href, useParameter } from "../router";
import { Chart } from "../ui/Chart";
import { count, roughDuration, number } from "../ui/format";
import { Choice } from "../ui/forms";
import { Icon } from "../ui/icons";
import { Message } from "../ui/Message";
import { Card, Empty, Facts, PageHead, useIsUncertain, When } from "../ui/parts";
import { OpenAlerts } from "./alerts/OpenAlerts";
import { ExpiryNote } from "./Certificates";

const HOUR_MS = 3_600_000;

async function loadHistory(read: Read, previous?: History): Promise<History> {
  // Partial sums are read again, or they would stay in the charts after the outage.
  const known = previous && !previous.missing_lanes ? previous.samples : [];
  const news = await read<History>(path("history", { since: known.at(-1)?.at }));
  const all = [...known, ...news.samples];
  const end = all.at(-1)?.at ?? 0;
  return { ...news, samples: all.filter(({ at }) => at > end - HOUR_MS) };
}

/** A warning about a client that keeps reconnecting links to that device. */
function Warning({ text }: { text: string }) {
  const [, id, rest] = /^client '(.+)' ((?:has connected|was taken over) \d.*)$/s.exec(text) ?? [];
  if (!id) return <Message text={`Warning: ${text}`} />;
  return (
    <p>
      Warning: client{" "}
      <a href={href("fleet", id)}>
        <bdi>{id}</bdi>
      </a>
      <Message text={` ${rest}`} />
    </p>
  );
}

function Health({ status }: { status: Status }) {
  const { problems, warnings = [] } = status;
  const isStale = useIsUncertain();
  const tone = status.health !== "green" ? "bad" : warnings.length > 0 || isStale ? "warn" : "good";
  const summary = [
    problems.length > 0 && count(problems.length, "problem"),
    warnings.length > 0 && count(warnings.length, "warning"),
  ]
    .filter(Boolean)
    .join(", ");
  return (
    <section class={`health ${tone}`} aria-label="Health">
      <Icon name={tone === "good" ? "check" : "alert"} />
      <div>
        <h2>{tone === "good" ? "Everything is working" : summary || "Health is unknown"}</h2>
        {tone === "good" && <p>The broker reports no problems.</p>}
        <ul>
          {problems.map((text) => (
            <li key={text}>
              <Message text={text} />
            </li>
          ))}
          {warnings.map((text) => (
            <li key={text}>
              <Warning text={text} />
            </li>
          ))}
        </ul>
      </div>
      <a class="button" href={href("fleet")}>
        See the fleet
      </a>
    </section>
  );
}

function Charts({ history, minutes }: { history: History; minutes: number }) {
  const end = history.samples.at(-1)?.at;
  if (end === undefined) {
    return <Empty title="No samples yet">The first one arrives within ten seconds.</Empty>;
  }
  // A null between two samples leaves a gap where the node was down.
  const samples = history.samples
    .filter(({ at }) => at > end - minutes * 60_000)
    .flatMap((sample, index, all): [number, Sample | null][] => {
      const hasGap = sample.at - (all[index - 1] ?? sample).at > 2000 * history.interval_s;
      return hasGap
        ? [
            [sample.at - 1, null],
            [sample.at, sample],
          ]
        : [[sample.at, sample]];
    });
  const times = samples.map(([at]) => at);
  // A partial sum of zero is unknown.
  const zero = history.missing_lanes ? null : 0;
  const of = (name: keyof Sample, divisor = 1, label: string = name) => ({
    label,
    values: samples.map(
      ([, sample]) => sample && (Math.round((10 * sample[name]) / divisor) / 10 || zero),
    ),
  });
  const seconds = history.interval_s;
  const traffic = [of("received", seconds, "in"), of("sent", seconds, "out")];
  const common = { times, fromZero: true };
  return (
    <div class="charts overview">
      <Chart {...common} title="Connections" series={[of("connections")]} />
      <Chart {...common} title="Messages per second" series={traffic} />
      <Chart
        {...common}
        title="Commit latency, 99th percentile"
        unit="ms"
        series={[of("commit_p99_us", 1000)]}
      />
      <Chart {...common} title="Sink lag" unit="records" series={[of("sink_lag")]} />
      <Chart
        {...common}
        title="Dropped messages"
        unit="per second"
        series={[of("dropped", seconds)]}
      />
    </div>
  );
}

export function Overview(): VNode {
  const status = useGet<Status>(path("status"), 3000);
  const history = usePoll("history", loadHistory, 2500);
  const [minutes, setMinutes] = useParameter("minutes", "60");
  const ranges: [string, string][] = [
    ["5", "5 min"],
    ["15", "15 min"],
    ["60", "1 hour"],
  ];
  return (
    <>
      <PageHead title="Overview">
        <Choice label="Time range" options={ranges} value={minutes} set={setMinutes} />
      </PageHead>
      <When of={status}>{(data) => <Health status={data} />}</When>
      <ExpiryNote />
      <OpenAlerts limit={5} tools={<a href={href("alerts")}>All alerts</a>} />
      <When of={history}>
        {(data) => <Charts history={data} minutes={Number(minutes) || 60} />}
      </When>
      {status.data && (
        <Card
          title="This node"
          tools={status.data.cluster && <small>Other nodes are not counted.</small>}
        >
          <Facts
            rows={[
              ["Version", status.data.node.version],
              ["Running for", roughDuration(status.data.node.uptime_s)],
              ["Persistent sessions", number(status.data.sessions)],
              ["Subscriptions", number(status.data.subscriptions)],
              ["Queued messages", number(status.data.queued_messages)],
              ["Retained messages", number(status.data.retained)],
              ["Open commands", number(status.data.commands.open ?? 0)],
              ...(status.data.bridges ?? []).map(({ name, state }): [string, string] => [
                `Bridge ${name}`,
                state,
              ]),
            ]}
          />
        </Card>
      )}
    </>
  );
}
