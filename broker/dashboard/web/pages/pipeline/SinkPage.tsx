import type { VNode } from "preact";
import { call, get, getOrNull, path } from "../../api/client";
import { useGet, usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { JsonObject, Schema, SinkOptions } from "../../api/types";
import { href, navigate } from "../../router";
import { linesOf } from "../../ui/format";
import { ConfirmButton } from "../../ui/forms";
import { Message } from "../../ui/Message";
import { Badge, Empty, LoadState, Note, PageHead, When } from "../../ui/parts";
import { Loss } from "./Loss";
import { SinkEditor } from "./SinkEditor";
import { SinkTest } from "./SinkTest";

async function loadForm(name?: string) {
  const options = await get<SinkOptions>(path("sink-options"));
  return { options, original: name ? await getOrNull<JsonObject>(path(["sinks", name])) : {} };
}

function SinkForAdmin({ name }: { name?: string }) {
  const url = path(["sinks", name ?? ""]);
  const form = usePoll(url, () => loadForm(name), Infinity);
  const list = useGet<Schema<"Sinks">>(name ? path("sinks") : null);
  const sink = list.data?.sinks.find((each) => each.name === name);
  const fault = sink?.last_error || linesOf(form.data?.original?.problem);
  return (
    <>
      <PageHead
        title={name ?? "New sink"}
        parent={["Pipeline", href("pipeline")]}
        badge={
          <LoadState.Provider value={list}>
            {sink && <Badge state={sink.state} />}
          </LoadState.Provider>
        }
      >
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
      {fault && (
        <Note tone="bad">
          <Message text={fault} />
        </Note>
      )}
      {sink && <Loss of={sink} />}
      <When of={form}>
        {({ options, original }) =>
          original ? (
            <SinkEditor name={name} original={original} {...options} />
          ) : sink ? (
            <>
              <Note tone="plain">
                The configuration file defines this sink. Change it there, and reload.
              </Note>
              <SinkTest name={sink.name} />
            </>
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
