import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../../api/client";
import { useAction, useDraft, useFields, useLaneCheck } from "../../api/hooks";
import { may } from "../../api/session";
import { useParameter } from "../../router";
import { csv, download } from "../../ui/download";
import { bytes, moment, count, number, payloadText } from "../../ui/format";
import { Check, Field, Form } from "../../ui/forms";
import { Badge, Card, Empty, Facts, Failure, Note, PageHead, When } from "../../ui/parts";
import { Branches } from "./Branches";
import { type Message, TOPICS_MAX } from "./tree";
import { useWatch } from "./watch";

function exportCsv(messages: Message[]): void {
  const header = ["topic", "time", "retain", "bytes", "truncated", "encoding", "payload"];
  const rows = messages.map((each) => [
    each.topic,
    new Date(each.at).toISOString(),
    each.retain,
    each.payload_bytes,
    each.truncated,
    each.payload === undefined ? "base64" : "text",
    each.payload ?? each.payload_base64 ?? "",
  ]);
  download("topics.csv", "text/csv", csv([header, ...rows]));
}

function exportJson(messages: Message[]): void {
  const fields = [
    "topic",
    "at",
    "retain",
    "payload_bytes",
    "truncated",
    "payload",
    "payload_base64",
  ];
  download("topics.json", "application/json", JSON.stringify(messages, fields, 2));
}

/** Indents JSON, unless that would change it in any other way. */
function readable(text: string): string {
  try {
    const value: unknown = JSON.parse(text);
    const numbers = (json: string) =>
      String(json.match(/-?\d[\d.e+-]*/gi)?.map((each) => each.replace(/\.?0*$/, "")));
    const indented = JSON.stringify(value, null, 2);
    return numbers(indented) === numbers(text) ? indented : text;
  } catch {
    return text;
  }
}

function LastMessage({ message }: { message?: Message }) {
  if (!message) return <Empty title="No topic selected">Choose one to see its last message.</Empty>;
  return (
    <div class="stack">
      <code>{message.topic}</code>
      <Facts
        rows={[
          ["Received", moment(message.at)],
          ["Size", bytes(message.payload_bytes)],
          ["Retained", message.retain ? "yes" : "no"],
        ]}
      />
      {message.truncated && <Note tone="warn">Only the start of this payload is shown.</Note>}
      <pre tabIndex={0}>{readable(payloadText(message))}</pre>
    </div>
  );
}

function Publish() {
  const { values, bind } = useDraft({ topic: "", payload: "", qos: "1" });
  const [retain, setRetain] = useState(false);
  const [published, setPublished] = useState(0);
  const action = useAction();
  const publish = async () => {
    setPublished(0);
    await call("POST", path("publish"), { ...values, qos: Number(values.qos), retain });
    setPublished(Date.now());
  };
  return (
    <Card title="Publish">
      <Form onSubmit={() => action.run(publish)}>
        <Field label="Topic">
          <input class="mono" required {...bind("topic")} />
        </Field>
        <Field label="Payload">
          <textarea class="mono" rows={3} {...bind("payload")} />
        </Field>
        <div class="row between">
          <div class="row">
            <select aria-label="QoS" {...bind("qos")}>
              <option value="0">QoS 0</option>
              <option value="1">QoS 1</option>
              <option value="2">QoS 2</option>
            </select>
            <Check label="Retain" on={retain} set={setRetain} />
          </div>
          <button class="primary" disabled={action.busy}>
            Publish
          </button>
        </div>
        <Failure error={action.error} />
        {published > 0 && <Note tone="good">Published at {moment(published)}.</Note>}
      </Form>
    </Card>
  );
}

export function Topics(): VNode {
  const [filter, setFilter] = useParameter("filter", "#");
  const [selected, select] = useParameter("topic");
  const [isPaused, setPaused] = useState(false);
  const { values, bind } = useFields({ filter });
  const { tree, isLive, error } = useWatch(filter, isPaused);
  const lanes = useLaneCheck();
  const gap =
    lanes.gap ?? lanes.error?.message ?? (tree.isLoaded ? undefined : "The topics are not loaded.");
  const exporting = useAction();
  const save = (write: (messages: Message[]) => void) =>
    exporting.run(() => {
      const reason = gap ?? (tree.skipped > 0 && "Narrow the filter.");
      if (reason) throw new Error(`The export would be incomplete. ${reason}`);
      return Promise.resolve(write(tree.lastMessages()));
    });
  const size = tree.byTopic.size;
  const state = isPaused ? "paused" : isLive ? "live" : error ? "failed" : "connecting";
  const tools = (
    <>
      <button type="button" onClick={() => setPaused(!isPaused)}>
        {isPaused ? "Resume" : "Pause"}
      </button>
      <button type="button" disabled={size === 0} onClick={() => save(exportCsv)}>
        Export CSV
      </button>
      <button type="button" disabled={size === 0} onClick={() => save(exportJson)}>
        Export JSON
      </button>
    </>
  );
  return (
    <>
      <PageHead title="Topics" badge={<Badge state={state} tone={isLive ? "good" : undefined} />}>
        <Form onSubmit={() => setFilter(values.filter)}>
          <div class="row">
            <input class="mono" aria-label="Topic filter" required {...bind("filter")} />
            <button>Watch</button>
          </div>
        </Form>
      </PageHead>
      <Failure error={error} />
      {tree.skipped > 0 && (
        <Note tone="warn">
          {count(tree.skipped, "message")} not shown. This page holds {number(TOPICS_MAX)} topics
          and follows about 1,000 a second. Narrow the filter.
        </Note>
      )}
      <div class="columns wide-first">
        <Card title={gap ? "Topics" : count(size, "topic")} tools={tools} flush>
          <Failure error={exporting.error} />
          {size === 0 ? (
            <When of={{ ...lanes, gap }}>
              {() => (
                <Empty title="No messages yet">
                  Retained and new messages that match <code>{filter}</code> appear here.
                </Empty>
              )}
            </When>
          ) : (
            <div class="tree">
              <Branches
                key={filter}
                parent={tree.root}
                prefix=""
                selected={selected}
                select={select}
              />
            </div>
          )}
        </Card>
        <div class="stack">
          <Card title="Last message">
            <LastMessage message={tree.byTopic.get(selected)?.message} />
          </Card>
          {may("publish") && <Publish />}
        </div>
      </div>
    </>
  );
}
