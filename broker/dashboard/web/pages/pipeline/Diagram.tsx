// Three columns of boxes with a fixed height, so the arrows between them need no measuring.
import type { ComponentChildren, VNode } from "preact";
import { may } from "../../api/session";
import { href } from "../../router";
import { bytes, roughDuration } from "../../ui/format";
import { Badge, Facts, useCount, useIsUncertain } from "../../ui/parts";
import type { Flow } from "./flow";

const ROW = 96; // As --row in style.css.
const WIDTH = 64;

interface Edge {
  from: number;
  to: number;
  style: "flowing" | "idle" | "failing";
}

function Edges({ edges, rows }: { edges: Edge[]; rows: number }) {
  const middle = (row: number) => row * ROW + (ROW - 12) / 2;
  const half = WIDTH / 2;
  return (
    <svg class="edges" width={WIDTH} height={rows * ROW} aria-hidden="true">
      {edges
        .filter(({ from, to }) => from >= 0 && to >= 0)
        .map(({ from, to, style }, index) => (
          <path
            key={index}
            class={style}
            d={`M0 ${middle(from)}C${half} ${middle(from)} ${half} ${middle(to)} ${WIDTH} ${middle(to)}`}
          />
        ))}
    </svg>
  );
}

function Box(props: { title: ComponentChildren; state?: string; lines: [string, string] }) {
  return (
    <li class="box">
      <div class="row between">
        <strong class="name">{props.title}</strong>
        {props.state && <Badge state={props.state} />}
      </div>
      {props.lines.map((line) => (
        <small key={line} class="name" title={line}>
          {line}
        </small>
      ))}
    </li>
  );
}

export function Diagram({ flow }: { flow: Flow }): VNode {
  const { rules, sinks, rates } = flow;
  const count = useCount();
  const isUncertain = useIsUncertain();
  const perSecond = (rate?: number) => `${rate === undefined ? "–" : count(rate)} per second`;
  // The targets of rules come first, in the rules' order, so that few arrows cross.
  const hasDeadLetters = rules.some(({ dead_letters }) => dead_letters > 0);
  const targets = [
    ...new Set([
      ...rules.map(({ to }) => to),
      ...sinks.map(({ from }) => from),
      ...(hasDeadLetters ? ["dead-letter"] : []),
    ]),
  ];
  const others = flow.streams.filter(({ name }) => !targets.includes(name));
  const styleOf = (key: string) => (rates.get(key) ? "flowing" : "idle");
  const inputs = rules.flatMap(({ name, to, dead_letters }, from): Edge[] => [
    { from, to: targets.indexOf(to), style: styleOf(`rule ${name}`) },
    { from, to: dead_letters > 0 ? targets.indexOf("dead-letter") : -1, style: "failing" },
  ]);
  const outputs = sinks.map(({ name, from, state }, to): Edge => {
    const style = state === "stalled" ? "failing" : styleOf(`sink ${name}`);
    return { from: targets.indexOf(from), to, style };
  });
  const rows = Math.max(rules.length, targets.length, sinks.length, 1);
  return (
    <>
      <div class="scroll" tabIndex={0}>
        <div class="diagram">
          <h3>Rules</h3>
          <h3>Streams</h3>
          <h3>Sinks</h3>
          <ul aria-label="Rules">
            {rules.map(({ name, from, enabled, problem, dead_letters }) => (
              <Box
                key={name}
                title={<a href={href("rules", name)}>{name}</a>}
                state={problem ? "failed" : enabled ? undefined : "disabled"}
                lines={[
                  from.join(", "),
                  perSecond(rates.get(`rule ${name}`)) +
                    (dead_letters > 0 ? ` · ${count(dead_letters, "dead letter")}` : ""),
                ]}
              />
            ))}
            {rules.length === 0 && (
              <li class="box absent">A rule copies MQTT messages to a stream.</li>
            )}
          </ul>
          <Edges edges={inputs} rows={rows} />
          <ul aria-label="Streams">
            {targets.map((name) => {
              const stream = flow.streams.find((each) => each.name === name);
              return stream ? (
                <Box
                  key={name}
                  title={name}
                  state={stream.problem && "failed"}
                  lines={[
                    count(stream.records, "record"),
                    isUncertain ? "Size unknown" : bytes(stream.bytes),
                  ]}
                />
              ) : (
                <Box
                  key={name}
                  title="Device state"
                  lines={[name, "The last value of each field"]}
                />
              );
            })}
          </ul>
          <Edges edges={outputs} rows={rows} />
          <ul aria-label="Sinks">
            {sinks.map(({ name, kind, state, lag, lag_s, lost }) => (
              <Box
                key={name}
                title={may("putSink") ? <a href={href("sinks", name)}>{name}</a> : name}
                state={state}
                lines={[
                  `${kind} · ${perSecond(rates.get(`sink ${name}`))}`,
                  `Lag: ${count(lag, "record")}${lag_s ? `, ${roughDuration(lag_s)}` : ""}` +
                    (lost > 0 ? ` · ${count(lost)} lost` : ""),
                ]}
              />
            ))}
            {sinks.length === 0 && (
              <li class="box absent">
                A sink sends a stream to Kafka, files, S3, a database or a webhook.
              </li>
            )}
          </ul>
        </div>
      </div>
      {others.length > 0 && (
        <div class="body other-streams">
          <Facts
            rows={others.map(({ name, records }) => [`Stream ${name}`, count(records, "record")])}
          />
        </div>
      )}
    </>
  );
}
