import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../../api/client";
import { count, moment, zoneAt } from "../../ui/format";
import { FormDialog, type Input, type Values } from "../../ui/FormDialog";
import { Note } from "../../ui/parts";
import { Collection } from "./Collection";

interface Token {
  name: string;
  role?: string;
  devices?: string | null;
  commands?: string[];
  groups?: string[];
  from?: number;
  to?: number;
  expires_at?: number | null;
  aws_access_key_id?: string;
}

type NewToken = Token & { token: string; aws_secret_access_key?: string };
type Revoked = {
  id: string;
  name: string;
  cancelled?: { commands: number; campaigns: number; left: number; paused_rollouts?: number };
  open_commands?: number | null;
  open_campaigns?: number | null;
};

const ZONE = `In ${zoneAt(Date.now())}.`;
const INPUTS: Input[] = [
  { key: "name", label: "Name", isRequired: true },
  { key: "role", label: "Role", choices: ["viewer", "commander", "operator", "admin"] },
  { key: "expires_s", label: "Expires after", type: "lifetime" },
  { key: "devices", label: "Only the devices", hint: "A pattern, such as car-*." },
  { key: "commands", label: "Only the commands", hint: "Names, separated by commas." },
  { key: "groups", label: "With the command groups" },
  { key: "from", label: "Only data from", hint: ZONE, type: "datetime-local" },
  { key: "to", label: "Only data until", hint: ZONE, type: "datetime-local" },
  { key: "aws", label: "AWS access key", choices: ["no", "yes"] },
];

function requestOf({ name, role, expires_s, devices, commands, groups, from, to, aws }: Values) {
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

function Cancelled({ name, cancelled }: Revoked) {
  if (!cancelled) return null;
  const { commands, campaigns, left, paused_rollouts = 0 } = cancelled;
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
  const [created, setCreated] = useState<NewToken>();
  const [revoked, setRevoked] = useState<Revoked>();
  const create = (values: Values) =>
    call<NewToken>("POST", path("tokens"), requestOf(values)).then(setCreated);
  return (
    <>
      {created && (
        <Note tone="good">
          Copy the token <bdi>{created.name}</bdi> now. It is not shown again.
          <pre>{created.token}</pre>
          {created.aws_secret_access_key && (
            <>
              The secret of its AWS access key:<pre>{created.aws_secret_access_key}</pre>
            </>
          )}
        </Note>
      )}
      {revoked && <Cancelled {...revoked} />}
      {revoked && <LeftOpen {...revoked} />}
      <Collection<Token>
        title="API tokens"
        name="tokens"
        empty="No tokens."
        columns={["Role", "Limits", "Expires"]}
        cells={(token) => [
          token.role,
          limitsOf(token),
          token.expires_at ? moment(token.expires_at) : "never",
        ]}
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
            "Every program and browser that uses this token loses its access at once. Its open commands and campaigns are cancelled, and its rollouts are paused.",
          option: (token) => (token.role === "viewer" || token.commands?.length ? undefined : KEEP),
          onDone: (answer) => setRevoked(answer as Revoked),
        }}
      />
    </>
  );
}
