// A device's subscriptions and queue, and why a topic does or does not reach it.
import type { VNode } from "preact";
import { getOrNull, path } from "../../api/client";
import { useFields, usePoll } from "../../api/hooks";
import type { Client } from "../../api/types";
import { useParameter } from "../../router";
import { bytes, number } from "../../ui/format";
import { Field, Form } from "../../ui/forms";
import { Message } from "../../ui/Message";
import { Card, Empty, Facts, Note, When } from "../../ui/parts";

function Explanation({ id, topic }: { id: string; topic: string }) {
  const url = path(["clients", id], { topic });
  const client = usePoll(url, () => getOrNull<Client>(url), 3000);
  const offline = { receives: false, reasons: ["it is offline, and has no persistent session"] };
  return (
    <When of={client}>
      {(data) => {
        const { receives, reasons } = data?.delivery ?? offline;
        return (
          <Note tone={receives ? "good" : "warn"}>
            <strong>The device {receives ? "receives" : "does not receive"} this topic.</strong>
            {reasons.map((reason) => (
              <p key={reason}>
                <Message text={reason} />
              </p>
            ))}
          </Note>
        );
      }}
    </When>
  );
}

function Queue({ client }: { client: Client }) {
  const subscriptions = client.subscriptions ?? [];
  return (
    <>
      <Facts
        rows={[
          ["Queued", `${number(client.queued ?? 0)} (${bytes(client.queued_bytes ?? 0)})`],
          ["In flight", client.in_flight],
          ["Subscriptions", number(subscriptions.length)],
        ]}
      />
      <ul class="filters">
        {subscriptions.slice(0, 100).map(({ filter, group, qos }) => (
          <li key={`${group}/${filter}`}>
            <code>{filter}</code>{" "}
            <small>
              QoS {qos}
              {group && `, shared in ${group}`}
            </small>
          </li>
        ))}
        {subscriptions.length > 100 && <li class="muted">The first 100 are shown.</li>}
      </ul>
    </>
  );
}

export function Delivery({ id }: { id: string }): VNode {
  const client = usePoll(id, () => getOrNull<Client>(path(["clients", id])), 3000);
  const [topic, setTopic] = useParameter("topic");
  const { values, bind } = useFields({ topic });
  return (
    <Card title="Subscriptions and queue">
      <div class="stack">
        <When of={client}>
          {(data) =>
            data ? <Queue client={data} /> : <Empty brief title="The device has no session." />
          }
        </When>
        <Form onSubmit={() => setTopic(values.topic)}>
          <div class="inline-fields">
            <Field label="Why was this not delivered?">
              <input class="mono" required placeholder="the message's topic" {...bind("topic")} />
            </Field>
            <button>Explain</button>
          </div>
        </Form>
        {topic && <Explanation id={id} topic={topic} />}
      </div>
    </Card>
  );
}
