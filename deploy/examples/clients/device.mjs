// A device that sends telemetry, and runs each command at most once. It needs MQTT.js 5.
//
// Usage: node device.mjs HOST PORT DEVICE
// The working directory has ca.crt, DEVICE.crt and DEVICE.key. The program adds DEVICE.json.
import fs from "node:fs";
import mqtt from "mqtt";

/** @typedef {{door?: unknown} | null} Payload */
/** @typedef {{id: string, name: string, payload: Payload, expires_at: number}} Command */
/** @typedef {{state: string, result: unknown}} Reply */

const [host, port, device] = process.argv.slice(2);
if (!device) throw new Error("usage: node device.mjs HOST PORT DEVICE");
const file = `${device}.json`;
/** @type {Record<string, Reply>} The key is "EXPIRES_AT ID". */
const replies = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, "utf8")) : {};

/** Replace this with your commands. Keep them short: MQTT waits meanwhile.
 * @type {(command: Command) => Reply} */
function run({ name, payload }) {
  const door = payload?.door;
  if (name !== "unlock" || (door !== "left" && door !== "right")) {
    return { state: "rejected", result: "unknown command or door" };
  }
  fs.writeSync(1, `unlocking the ${door} door\n`); // The work must be done before the return.
  return { state: "succeeded", result: "open" };
}

/** Puts a reply on disk, and drops those of expired commands.
 * @type {(key: string, reply: Reply) => void} */
function store(key, reply) {
  for (const old of Object.keys(replies)) if (parseInt(old) <= Date.now()) delete replies[old];
  replies[key] = reply;
  fs.writeFileSync(`${file}.new`, JSON.stringify(replies));
  sync(`${file}.new`);
  fs.renameSync(`${file}.new`, file);
  sync(".");
}

/** @param {string} path */
function sync(path) {
  const descriptor = fs.openSync(path, "r");
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}

const client = mqtt.connect(`mqtts://${host}:${port}`, {
  clientId: device,
  protocolVersion: 5,
  keepalive: 30,
  ca: fs.readFileSync("ca.crt"),
  cert: fs.readFileSync(`${device}.crt`),
  key: fs.readFileSync(`${device}.key`),
  reconnectOnConnackError: true, // A node can reject clients during a failover.
  resubscribe: false,
});

client.on("error", (error) => console.error(`connect: ${String(error)}`));

client.on("connect", () => {
  console.error("connect: Success");
  client.subscribe(`vehicles/${device}/commands/+`, { qos: 1 });
  // Asks for the open commands, in case a reply was lost with the last connection.
  client.publish(`$commands/${device}/get`, "", { qos: 1 });
});

client.on("message", (topic, message) => {
  /** @type {Command} */
  const command = JSON.parse(message.toString());
  const key = `${command.expires_at} ${command.id}`;
  if (command.expires_at <= Date.now()) {
    console.error(`${command.id}: expired`);
    return;
  }
  if (!(key in replies)) {
    // This reply is on disk before the command acts. It stands if the device stops meanwhile.
    store(key, { state: "failed", result: "interrupted; may have acted" });
    console.error(`${command.id}: running`);
    store(key, run(command));
  }
  const reply = JSON.stringify(replies[key]);
  console.error(`${command.id}: ${reply}`);
  client.publish(`${topic}/reply`, reply, { qos: 1 });
});

setInterval(() => {
  if (!client.connected) return; // Otherwise MQTT.js would queue the reports in memory.
  const report = { speed: 48, measured_at: Date.now() };
  client.publish(`vehicles/${device}/telemetry`, JSON.stringify(report), { qos: 1 });
}, 1000);
