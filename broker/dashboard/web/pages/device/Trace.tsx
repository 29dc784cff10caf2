// The packets of a client and the broker's reasons, as they happen.
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { clock, count, duration, moment, number, words } from "../../ui/format";
import { Check, Choice } from "../../ui/forms";
import { Badge, Card, Empty, Failure, Table, Warnings } from "../../ui/parts";
import { LINES_MAX, useTrace, type TraceLine, type TraceLog, type TraceRequest } from "./useTrace";

const PAYLOAD_BYTES = 1024;
const DURATIONS: [string, string][] = [
  ["300", "5 min"],
  ["900", "15 min"],
  ["3600", "1 hour"],
];
const DIRECTIONS: Record<string, string> = { in: "from client", out: "to client" };
const NOT_A_DETAIL = ["at", "direction", "type", "node", "node_name", "address"];

function Line({ line }: { line: TraceLine }) {
  const { at, direction, type, address, node_name } = line;
  const details = Object.entries(line).filter(([name]) => !NOT_A_DETAIL.includes(name));
  return (
    <tr>
      <td title={moment(at)}>
        {clock(at)}.{String(at % 1000).padStart(3, "0")}
      </td>
      <td class="muted">{DIRECTIONS[direction] ?? direction}</td>
      <td>
        {direction === "broker" ? (
          <Badge state={type} tone={type === "connected" ? "plain" : "warn"} />
        ) : (
          <strong>{words(type)}</strong>
        )}
      </td>
      <td class="text mono">
        {details.map(([name, value]) => (
          <span key={name}>
            <span class="muted">{name}=</span>
            <bdi>{typeof value === "string" ? `"${value}"` : JSON.stringify(value)}</bdi>{" "}
          </span>
        ))}
      </td>
      <td class="muted">
        {[address, node_name].filter((each) => typeof each === "string").join(" on ")}
      </td>
    </tr>
  );
}

function Lines({ log }: { log: TraceLog }) {
  const { lines, total, remaining_ms, error } = log;
  if (lines.length === 0) {
    const title = remaining_ms > 0 ? "Waiting for the client's packets." : "No packet was traced.";
    return error ? null : <Empty brief title={title} />;
  }
  return (
    <>
      <Table wraps columns={["Time", "Direction", "Type", "Details", "Connection"]}>
        {lines.toReversed().map((line, age) => (
          <Line key={total - age} line={line} />
        ))}
      </Table>
      <p class="pager detail">
        {count(total, "line")}, newest first.
        {total > LINES_MAX && ` Only the newest ${number(LINES_MAX)} are shown.`}
      </p>
    </>
  );
}

export function Trace({ id, onClose }: { id: string; onClose: () => void }): VNode {
  const [seconds, setSeconds] = useState("300");
  const [hasPayloads, setHasPayloads] = useState(false);
  const [request, setRequest] = useState<TraceRequest>();
  const log = useTrace(id, request);
  const isRunning = request !== undefined && log?.remaining_ms !== 0;
  const toggle = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => toggle.current?.focus(), []);
  const start = () =>
    setRequest({
      duration_s: Number(seconds),
      payload_bytes: hasPayloads ? PAYLOAD_BYTES : 0,
      stopper: new AbortController(),
    });
  const close = (
    <button type="button" onClick={onClose}>
      Close
    </button>
  );
  return (
    <div class="trace">
      <Card title="Trace" tools={close} flush>
        <div class={log ? "body row divided" : "body row"}>
          <button
            ref={toggle}
            type="button"
            class="primary"
            onClick={isRunning ? () => request.stopper.abort() : start}
          >
            {isRunning ? "Stop trace" : "Start trace"}
          </button>
          {isRunning ? (
            <span class="muted">
              {log && `Ends in ${duration(log.remaining_ms / 1000)}, or when you leave this page.`}
            </span>
          ) : (
            <>
              <Choice label="Duration" options={DURATIONS} value={seconds} set={setSeconds} />
              <Check
                label="Include the first 1 KiB of payloads"
                on={hasPayloads}
                set={setHasPayloads}
              />
            </>
          )}
        </div>
        <Failure error={log?.error} />
        <Warnings texts={log?.gaps} />
        {log && <Lines log={log} />}
      </Card>
    </div>
  );
}
