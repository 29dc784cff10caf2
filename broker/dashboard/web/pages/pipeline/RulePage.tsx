import type { VNode } from "preact";
import { call, getOrNull, path } from "../../api/client";
import { useGet, usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { JsonObject } from "../../api/types";
import { href, navigate } from "../../router";
import { ConfirmButton } from "../../ui/forms";
import { Badge, Count, Empty, Facts, Note, PageHead, Warnings, When } from "../../ui/parts";
import type { Rules } from "./flow";
import { RuleEditor } from "./RuleEditor";

const PARENT: [string, string] = ["Pipeline", href("pipeline")];

function unlessZero(value?: number): VNode | null {
  return value ? <Count of={value} /> : null;
}

function ExistingRule({ name }: { name: string }) {
  const url = path(["rules", name]);
  const list = useGet<Rules>(path("rules"));
  const definition = usePoll(url, () => getOrNull<JsonObject>(url), Infinity);
  const rule = list.data?.rules.find((each) => each.name === name);
  const verb = rule?.enabled ? "Disable" : "Enable";
  return (
    <>
      <PageHead
        title={name}
        parent={PARENT}
        badge={rule?.enabled === false && <Badge state="disabled" />}
      >
        {rule && may("disableRule") && (
          <ConfirmButton
            title={`${verb} this rule?`}
            verb={verb}
            work={() => call("POST", `${url}/${verb.toLowerCase()}`).then(list.reload)}
          >
            Messages that arrive while a rule is disabled are acknowledged, and never reach its
            stream.
          </ConfirmButton>
        )}
        {definition.data && may("deleteRule") && (
          <ConfirmButton
            title="Delete this rule?"
            verb="Delete"
            work={() => call("DELETE", url).then(() => navigate("pipeline"))}
          >
            Its stream and the records in it stay.
          </ConfirmButton>
        )}
      </PageHead>
      <Warnings texts={rule?.problem ? [rule.problem] : []} />
      <When of={list}>
        {() =>
          rule ? (
            <div class="card body">
              <Facts
                rows={[
                  ["From", <code>{rule.from.join(", ")}</code>],
                  ["To", <code>{rule.to}</code>],
                  ["Messages taken", <Count of={rule.taken} />],
                  ["Dead letters", <Count of={rule.dead_letters} />],
                  ["Skipped: not a JSON object", unlessZero(rule.skipped)],
                  ["Without a lookup row", unlessZero(rule.lookup_misses)],
                  ["With an unreadable field", unlessZero(rule.odd_fields)],
                  ["With unknown fields", unlessZero(rule.unknown_fields)],
                ]}
              />
            </div>
          ) : (
            <Empty title="There is no such rule" />
          )
        }
      </When>
      <When of={definition}>
        {(original) =>
          original ? (
            <RuleEditor name={name} original={original} />
          ) : (
            rule && (
              <Note tone="plain">
                The configuration file defines this rule. Change it there, and reload.
              </Note>
            )
          )
        }
      </When>
    </>
  );
}

export function RulePage({ name }: { name?: string }): VNode {
  if (name) return <ExistingRule name={name} />;
  return (
    <>
      <PageHead title="New rule" parent={PARENT} />
      {may("putRule") ? (
        <RuleEditor original={{}} />
      ) : (
        <Empty title="Your role cannot define rules" />
      )}
    </>
  );
}
