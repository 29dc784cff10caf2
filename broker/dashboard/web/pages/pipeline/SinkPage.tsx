import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, get, getOrNull, path } from "../../api/client";
import { useAction, useGet, usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { Connector, JsonObject, SinkOptions } from "../../api/types";
import { href, navigate } from "../../router";
import { ConfirmButton } from "../../ui/forms";
import { Message } from "../../ui/Message";
import { Badge, Empty, Failure, Note, PageHead, When } from "../../ui/parts";
import { SinkEditor } from "./SinkEditor";

async function loadForm(name?: string) {
  const options = await get<SinkOptions>(path("sink-options"));
  return { options, original: name ? await getOrNull<JsonObject>(path(["sinks", name])) : {} };
}

function SinkForAdmin({ name }: { name?: string }) {
  const url = path(["sinks", name ?? ""]);
  const form = usePoll(url, () => loadForm(name), Infinity);
  const list = useGet<{ sinks: Connector[] }>(name ? path("sinks") : null);
  const sink = list.data?.sinks.find((each) => each.name === name);
  const testing = useAction();
  const [result, setResult] = useState<{ ok: boolean; detail: string }>();
  const test = () => {
    setResult(undefined);
    testing.run(() => call<typeof result>("POST", `${url}/test`).then(setResult));
  };
  return (
    <>
      <PageHead
        title={name ?? "New sink"}
        parent={["Pipeline", href("pipeline")]}
        badge={sink && <Badge state={sink.state} />}
      >
        {sink && (
          <button type="button" disabled={testing.busy} onClick={test}>
            Test
          </button>
        )}
        {name && form.data?.original && (
          <ConfirmButton
            title="Delete this sink?"
            verb="Delete"
            work={() => call("DELETE", url).then(() => navigate("pipeline"))}
          >
            Delivery stops on all nodes. Its stream and the records in it stay.
          </ConfirmButton>
        )}
      </PageHead>
      {sink?.last_error && (
        <Note tone="bad">
          <Message text={sink.last_error} />
        </Note>
      )}
      <Failure error={testing.error} />
      {result && (
        <Note tone={result.ok ? "plain" : "bad"}>
          {`The test ${result.ok ? "passed" : "failed"}: ${result.detail}`}
        </Note>
      )}
      <When of={form}>
        {({ options, original }) =>
          original ? (
            <SinkEditor name={name} original={original} {...options} />
          ) : sink ? (
            <Note tone="plain">
              The configuration file defines this sink. Change it there, and reload.
            </Note>
          ) : (
            <When of={list}>{() => <Empty title="There is no such sink" />}</When>
          )
        }
      </When>
    </>
  );
}

export function SinkPage({ name }: { name?: string }): VNode {
  if (!may("putSink")) return <Empty title="Your role cannot define sinks" />;
  return <SinkForAdmin key={name} name={name} />;
}
