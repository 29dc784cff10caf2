import type { VNode } from "preact";
import { get, path } from "../api/client";
import { useGet, usePoll } from "../api/hooks";
import type { History, Sample, Status } from "../api/types";
import { href, useParameter } from "../router";
import { Chart } from "../ui/Chart";
import { count, duration, number, sentence } from "../ui/format";
import { Choice } from "../ui/forms";
import { Icon } from "../ui/icons";
import { Card, Empty, Facts, MissingNodes, PageHead, When } from "../ui/parts";
import { OpenAlerts } from "./alerts/OpenAlerts";
import { ExpiryNote } from "./Certificates";

const HOUR_MS = 3_600_000;

async function loadHistory(previous?: History): Promise<History> {
  const known = previous?.samples ?? [];
  const news = await get<History>(path("history", { since: known.at(-1)?.at }));
  const all = [...known, ...news.samples];
  const end = all.at(-1)?.at ?? 0;
  return { ...news, samples: all.filter(({ at }) => at > end - HOUR_MS) };
}

function Health({ status }: { status: Status }) {
  const isGreen = status.health === "green";
  return (
    <section class={`health ${isGreen ? "good" : "bad"}`} aria-label="Health">
      <Icon name={isGreen ? "check" : "alert"} />
      <div>
        <h2>{isGreen ? "Everything is working" : count(status.problems.length, "problem")}</h2>
        {isGreen && <p>The broker reports no problems.</p>}
        <ul>
          {status.problems.map((problem) => (
            <li key={problem}>{sentence(problem)}</li>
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
  const of = (name: keyof Sample, divisor = 1, label: string = name) => ({
    label,
    values: samples.map(([, sample]) => sample && Math.round((10 * sample[name]) / divisor) / 10),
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
      <MissingNodes nodes={history.data?.missing} />
      <When of={history}>
        {(data) => <Charts history={data} minutes={Number(minutes) || 60} />}
      </When>
      {status.data && (
        <Card title="This node">
          <Facts
            rows={[
              ["Version", status.data.node.version],
              ["Running for", duration(status.data.node.uptime_s)],
              ["Persistent sessions", number(status.data.sessions)],
              ["Subscriptions", number(status.data.subscriptions)],
              ["Queued messages", number(status.data.queued_messages)],
              ["Retained messages", number(status.data.retained)],
              ["Open commands", number(status.data.commands.open)],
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
