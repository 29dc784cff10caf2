import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../../api/client";
import { session } from "../../api/session";
import type { Schema } from "../../api/types";
import { useRemembered } from "../../drafts";
import { count, moment, zoneAt } from "../../ui/format";
import { FormDialog, type Input, type Values } from "../../ui/FormDialog";
import { Badge, Note } from "../../ui/parts";
import { useReveal } from "../../ui/reveal";
import { Collection } from "./Collection";
import { NewSecret } from "./NewSecret";

type Token = Schema<"Token">;
type NewToken = Schema<"NewToken">;
type Revoked = Schema<"TokenRevoked">;

const ZONE = `In ${zoneAt(Date.now())}.`;
const INPUTS: Input[] = [
  { key: "name", label: "Name", isRequired: true },
  { key: "role", label: "Role", choices: ["viewer", "commander", "operator", "admin"] },
  { key: "expires_s", label: "Expires after", type: "lifetime" },
  { key: "devices", label: "Only the devices", hint: "One pattern, such as car-*." },
  { key: "commands", label: "Only the commands", hint: "Names, separated by commas." },
  { key: "groups", label: "With the command groups" },
  { key: "from", label: "Only data from", hint: ZONE, type: "datetime-local" },
  { key: "to", label: "Only data until", hint: ZONE, type: "datetime-local" },
  { key: "aws", label: "AWS access key", choices: ["no", "yes"] },
];

function requestOf({ name, role, expires_s, devices, commands, groups, from, to, aws }: Values) {
  // The broker would take a list for one id with commas or spaces in it.
  if (/[,;\s]/.test(devices ?? "")) {
    throw new Error(
      "devices must be one pattern, such as car-*, and not a list. Create a token for each pattern.",
    );
  }
  const list = (text?: string) => (text?.trim() ? text.trim().split(/\s*,\s*/) : undefined);
  return {
    name,
    role,
    expires_s: expires_s ? Number(expires_s) : undefined,
    devices: devices || undefined,
    commands: list(commands),
    groups: list(groups),
    from: from ? Date.parse(from) : undefined,
    to: to ? Date.parse(to) : undefined,
    aws: aws === "yes" || undefined,
  };
}

function limitsOf({ devices, commands, groups, from, to, aws_access_key_id }: Token): string {
  return [
    devices && `devices ${devices}`,
    commands && `commands ${commands.join(", ")}`,
    groups?.length && `groups ${groups.join(", ")}`,
    from && `from ${moment(from)}`,
    to && `until ${moment(to)}`,
    aws_access_key_id && `AWS key ${aws_access_key_id}`,
  ]
    .filter(Boolean)
    .join("; ");
}

function Expiry({ expires_at }: Token) {
  if (!expires_at) return <>never</>;
  return (
    <>
      {moment(expires_at)} {expires_at <= Date.now() && <Badge state="expired" />}
    </>
  );
}

function warnIfOwn({ name }: Token) {
  if (session.value?.caller !== `token:${name}`) return undefined;
  return "You are logged in with this token, so you will be logged out.";
}

function Cancelled({ name, cancelled }: Revoked) {
  if (!cancelled) return null;
  const { commands, campaigns, left, paused_rollouts } = cancelled;
  return (
    <Note tone={left > 0 ? "warn" : "good"}>
      Revoked <bdi>{name}</bdi>. Cancelled {count(commands, "command")} and{" "}
      {count(campaigns, "campaign")}.
      {paused_rollouts > 0 && ` Paused ${count(paused_rollouts, "rollout")}.`}
      {left > 0 && ` ChirpStack's queue still has ${count(left, "command")}.`}
    </Note>
  );
}

const KEEP = { label: "Keep its commands, campaigns and rollouts", parameter: "keep_commands" };

function LeftOpen({ id, name, open_commands = 0, open_campaigns = 0 }: Revoked) {
  if (open_commands === 0 && open_campaigns === 0) return null;
  const some = (size: number | null, noun: string) =>
    size === null ? `an unknown number of ${noun}s` : count(size, noun);
  return (
    <Note tone="warn">
      The revoked token has left {some(open_commands, "open command")} and{" "}
      {some(open_campaigns, "campaign")}. To cancel them, run{" "}
      <code>
        naru cmd cancel --sender token:{name} --token-id {id}
      </code>
      .
    </Note>
  );
}

export function Tokens(): VNode {
  // The secret returns with the page, until the user has confirmed that it is copied.
  const [created, setCreated] = useRemembered<NewToken | null>("new-token", null);
  const [revoked, setRevoked] = useState<Revoked>();
  const outcome = useReveal<HTMLDivElement>(revoked);
  const create = async (values: Values) => {
    const token = await call<NewToken>("POST", path("tokens"), requestOf(values));
    setCreated(() => token);
  };
  return (
    <>
      {created && <NewSecret of={created} onDone={() => setCreated(() => null)} />}
      {revoked && (revoked.cancelled ?? revoked.id) && (
        <div ref={outcome} class="stack">
          <Cancelled {...revoked} />
          <LeftOpen {...revoked} />
        </div>
      )}
      <Collection<Token>
        title="API tokens"
        name="tokens"
        empty="No tokens."
        columns={["Role", "Limits", "Expires"]}
        cells={(token) => [token.role, limitsOf(token), <Expiry key="expiry" {...token} />]}
        editor={(onSaved, token) =>
          !token && (
            <FormDialog
              title="New token"
              verb="New token"
              inputs={INPUTS}
              save={(values) => create(values).then(onSaved)}
            />
          )
        }
        removal={{
          verb: "Revoke",
          effect:
            "Every program and browser that uses this token loses its access. Its open commands and campaigns are cancelled, and its rollouts are paused.",
          warning: warnIfOwn,
          option: (token) => (token.role === "viewer" || token.commands?.length ? undefined : KEEP),
          onDone: (answer) => setRevoked(answer as Revoked),
        }}
      />
    </>
  );
}
