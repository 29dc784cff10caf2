import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { callQuietly, path } from "../../api/client";
import { useAction } from "../../api/hooks";
import type { Schema } from "../../api/types";
import { Failure, Note } from "../../ui/parts";

/**
 * A row of buttons that ends with Test. The broker tests only a saved sink, so neither the button
 * nor its result applies while the form has edits.
 */
export function SinkTest(props: {
  name: string;
  isEdited?: boolean;
  children?: ComponentChildren;
}): VNode {
  const { name, isEdited } = props;
  const testing = useAction();
  const [result, setResult] = useState<Schema<"SinkTest">>();
  const test = async () => {
    setResult(undefined);
    setResult(await callQuietly<Schema<"SinkTest">>("POST", path(["sinks", name, "test"])));
  };
  return (
    <>
      <div class="row">
        {props.children}
        <button type="button" disabled={testing.busy || isEdited} onClick={() => testing.run(test)}>
          Test
        </button>
        {isEdited && <small>Save the changes before you test them.</small>}
      </div>
      {!isEdited && <Failure error={testing.error} />}
      {!isEdited && result && (
        <Note tone={result.ok ? "plain" : "bad"}>
          {`The test ${result.ok ? "passed" : "failed"}: ${result.detail}`}
        </Note>
      )}
    </>
  );
}
