// A backend that sends a command or follows all commands' events, through any node of a cluster.
//
// NARU_URLS has the nodes' URLs, with spaces between them. NARU_TOKEN has a commander's token, and
// NODE_EXTRA_CA_CERTS the CA of the nodes' certificates, unless that CA is public.
import { setTimeout as sleep } from "node:timers/promises";

type Command = { device: string; id: string; state: string; result: unknown };
type Page = { records: { payload: string }[]; cursor: string; lost?: number };

const OPEN_STATES = ["queued", "sent", "delivered", "accepted", "running"];
const ATTEMPTS = 60;

const { NARU_URLS, NARU_TOKEN } = process.env;
if (!NARU_URLS || !NARU_TOKEN) throw new Error("set NARU_URLS and NARU_TOKEN");
const nodes = NARU_URLS.trim().split(/\s+/);
let current = 0; // The index of the node in use.

/** Returns the response's JSON. A request that is repeated may have taken effect already. */
async function call<T>(method: string, path: string, body?: object, key?: string): Promise<T> {
  const headers = {
    Authorization: `Bearer ${NARU_TOKEN}`,
    "Content-Type": "application/json",
    ...(key && { "Idempotency-Key": key }),
  };
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const index = current;
    let status: number | undefined, failure: string;
    try {
      const response = await fetch(`${nodes[index]}${path}`, {
        method,
        headers,
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(20_000), // Longer than `wait`; ends a request to a frozen node.
      });
      if (response.ok) return (await response.json()) as T;
      failure = `${response.status} ${await response.text()}`;
      status = response.status;
    } catch (error) {
      failure = String((error as Error).cause ?? error);
    }
    if (status && ![429, 502, 503, 504].includes(status)) throw new Error(failure);
    console.error(`${nodes[index]}: ${failure}; trying the next node`);
    current = (index + 1) % nodes.length;
    await sleep(1000);
  }
  throw new Error(`no node has served ${method} ${path}; it may have taken effect`);
}

/** Returns the command in its final state. With the same id, a repeat creates no second one. */
async function send(device: string, id: string, name: string, payload: unknown): Promise<Command> {
  const path = `/v1/devices/${encodeURIComponent(device)}/commands?wait=10`;
  for (;;) {
    const command = await call<Command>("POST", path, { name, payload, expires_s: 300 }, id);
    if (!OPEN_STATES.includes(command.state)) return command;
  }
}

/** Prints each event. The broker stores the position, so a restart repeats at most one page. */
async function follow(consumer: string): Promise<never> {
  const stream = "/v1/streams/commands";
  const name = encodeURIComponent(consumer);
  for (;;) {
    const page = await call<Page>("GET", `${stream}/records?consumer=${name}&wait=10`);
    if (page.lost) console.error(`retention has deleted ${page.lost} unread events`);
    for (const record of page.records) {
      const event = JSON.parse(record.payload) as Command;
      console.log(event.device, event.id, event.state);
    }
    if (page.records.length > 0 || page.lost) {
      await call("PUT", `${stream}/consumers/${name}`, { cursor: page.cursor });
    }
  }
}

const [action, subject, id, name, payload] = process.argv.slice(2);
if (action === "send" && subject && id && name && payload) {
  const command = await send(subject, id, name, JSON.parse(payload));
  console.log(command.state, JSON.stringify(command.result));
  process.exitCode = command.state === "succeeded" ? 0 : 1;
} else if (action === "follow" && subject) {
  await follow(subject);
} else {
  throw new Error("usage: backend.mts send DEVICE ID NAME PAYLOAD | follow CONSUMER");
}
