// API tokens, MQTT users, ACL entries and bans.
import type { VNode } from "preact";
import { getOrNull, path } from "../../api/client";
import { editDefinition, putDefinition, withOptions } from "../../api/definitions";
import { may } from "../../api/session";
import type { JsonObject, Schema } from "../../api/types";
import { href } from "../../router";
import { linesOf } from "../../ui/format";
import { FormDialog, type Input, type Values } from "../../ui/FormDialog";
import { PageHead } from "../../ui/parts";
import { BanList } from "./BanList";
import { Collection } from "./Collection";
import { Tokens } from "./Tokens";

type Entry = Schema<"User"> | Schema<"AclEntry">;

const NAME: Input = { key: "name", label: "Name", isRequired: true };
const USER: Input[] = [
  { key: "password", label: "Password", type: "password" },
  { key: "password_hash", label: "Or its hash", hint: "As in a password file." },
];
const ACL: Input[] = [
  {
    key: "topic",
    label: "Topic filter",
    hint: "Without a user, %c is the client id, and %u the user.",
    isRequired: true,
  },
  { key: "access", label: "Access", choices: ["read", "write", "readwrite", "deny"] },
  {
    key: "user",
    label: "User",
    hint: "Empty means every client, but a user's own entries come first.",
  },
];

async function create(collection: string, { name = "", ...options }: Values) {
  const url = path([collection, name]);
  if (await getOrNull(url)) throw new Error(`The name ${name} is in use. Choose another name.`);
  await putDefinition(url, withOptions({}, options), 0);
}

function editorOf(collection: string, noun: string, inputs: Input[]) {
  return (onSaved: () => void, entry?: Entry) => (
    <FormDialog
      title={entry?.name ?? `New ${noun}`}
      verb={entry ? "Edit" : `New ${noun}`}
      inputs={entry ? inputs : [NAME, ...inputs]}
      initial={Object.fromEntries(
        inputs.map(({ key }) => [key, linesOf((entry as JsonObject | undefined)?.[key])]),
      )}
      save={(values, edit) =>
        (entry
          ? editDefinition(path([collection, entry.name]), edit)
          : create(collection, values)
        ).then(onSaved)
      }
    />
  );
}

function Credentials() {
  return (
    <>
      <Tokens />
      <Collection<Schema<"User">>
        title="MQTT users"
        name="users"
        empty="No user was defined here. Those of a password file are not listed."
        columns={[]}
        cells={() => []}
        editor={editorOf("users", "user", USER)}
        removal={{ verb: "Delete", effect: "The clients of this user are disconnected." }}
      />
      <Collection<Schema<"AclEntry">>
        title="ACL entries"
        name="acl"
        empty="No entry was defined here. Those of an ACL file are not listed."
        columns={["User", "Access", "Topic filter"]}
        cells={({ user, access, topic }) => [
          linesOf(user) || "every user, after its own entries",
          linesOf(access),
          linesOf(topic),
        ]}
        editor={editorOf("acl", "entry", ACL)}
        removal={{ verb: "Delete", effect: "The change applies to connected clients too." }}
      />
    </>
  );
}

export function Access(): VNode {
  const isAdmin = may("listTokens");
  return (
    <>
      <PageHead title="Access">
        {isAdmin && (
          <a class="button" href={href("streams", "audit")}>
            Audit
          </a>
        )}
      </PageHead>
      {isAdmin ? (
        <Credentials />
      ) : (
        <p class="muted">Tokens, users and ACL entries need the role admin.</p>
      )}
      <BanList />
    </>
  );
}
