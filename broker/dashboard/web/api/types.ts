// The responses of /v1, as far as the pages read them.

export type Json = null | boolean | number | string | Json[] | { [name: string]: Json };
export type JsonObject = Record<string, Json>;

/** An incomplete answer names the nodes that did not respond, and counts the lanes it lacks. */
export interface ClusterAnswer {
  missing?: number[];
  missing_lanes?: number;
}

export interface Usage {
  disk_percent: number;
  memory_bytes: number;
  cpu_percent: number;
  connections: number;
  sync_us_p99: number;
}

export interface Status {
  node: { id: string; version: string; uptime_s: number };
  health: "green" | "red";
  problems: string[];
  warnings: string[];
  sessions: number;
  queued_messages: number;
  retained: number;
  subscriptions: number;
  commands: { open: number };
  listeners: { address: string; port: number; protocol?: string }[];
  usage?: Usage;
  cluster?: JsonObject;
  bridges?: { name: string; connected: boolean; state: string }[];
}

export interface Sample {
  at: number;
  connections: number;
  received: number;
  sent: number;
  dropped: number;
  sink_lag: number;
  commit_p99_us: number;
}

export interface History extends ClusterAnswer {
  interval_s: number;
  samples: Sample[];
}

export interface Position {
  lat: number;
  lon: number;
  at: number;
}

export interface Vehicle extends Position {
  id: string;
  connected: boolean;
  speed?: number;
  /** Degrees clockwise from north. */
  heading?: number;
  /** The names of its open alerts, if it has any. The page adds them. */
  alerts?: string[];
}

export interface TrafficCounts {
  bytes: number;
  bytes_in: number;
  bytes_out: number;
  connects: number;
}

export interface Device {
  id: string;
  connected: boolean;
  last_seen: number | null;
  connected_at: number | null;
  address: string | null;
  node: number | null;
  protocol: string | null;
  identity: string | null;
  gateway?: string;
  disconnect_reason: string | null;
  queued: number;
  traffic?: { today: TrafficCounts; month: TrafficCounts };
  position: Position | null;
  tags?: Tags;
  mapped_commands?: string[];
  signals?: JsonObject;
}

export interface Certificate {
  id: string;
  name: string;
  claim: boolean;
  template: string | null;
  state: string;
  expires_at: number;
}

export interface CertificatePage {
  ca: string | null;
  certificates: Certificate[];
  next: string | null;
}

export interface DeviceState {
  reported: JsonObject;
  desired: JsonObject;
  delta: JsonObject;
  metadata: { reported: JsonObject };
}

export interface Client {
  subscriptions: { filter: string; group: string | null; qos: number }[] | null;
  queued: number;
  queued_bytes: number;
  in_flight: number | null;
  explain: string[];
  delivery?: { receives: boolean; reasons: string[] };
}

export interface Guard {
  condition: string;
  max_age_s?: number;
  any_age?: boolean;
  for_s?: number;
  wait?: boolean;
}

export interface Command {
  id: string;
  device: string;
  name: string;
  payload: Json;
  group: string | null;
  guard?: Guard;
  sender?: string | null;
  state: string;
  reason_code?: string;
  queued_reason?: string;
  created_at: number;
  expires_at: number;
  states: { state: string; at: number }[];
  result: Json;
}

/** How far a rollout has come on one device. */
export type Health =
  | "pending"
  | "offline"
  | "in_progress"
  | "unconfirmed"
  | "healthy"
  | "unhealthy"
  | "silent"
  | "failed"
  | "skipped";

/** The counts by health add up to `devices`. */
export interface Stage extends Record<Health, number> {
  devices: number;
  opened_at: number | null;
}

export interface Rollout {
  /** The newest open stage, counted from 1. */
  stage: number;
  /** Why the rollout waits or is paused. */
  reason: string | null;
  soak_until: number | null;
  soak_s: number;
  healthy: string | null;
  report_within_s: number;
  enough_percent: number;
  pause_percent: number;
  stages: Stage[];
}

export interface Campaign {
  id: string;
  state: string;
  command: {
    name: string;
    payload?: Json;
    expires_s?: number;
    group?: string | null;
    guard?: Guard | null;
  };
  sender?: string | null;
  match: string | null;
  where: string | null;
  rate: number | null;
  abort: { failed_percent: number; min_results?: number } | null;
  start_at: number;
  created_at: number;
  devices: number;
  totals: Record<string, number>;
  firmware?: { name: string; version: string } | null;
  rollout?: Rollout | null;
  warnings?: string[];
}

export interface DryRun extends Campaign {
  preview?: string[];
  /** The number of devices for which the condition is unknown. They are not selected. */
  left_out?: number;
  /** Null if the ids could not be checked. */
  unknown_devices?: string[] | null;
  /** Absent for a list of ids. */
  selection?: string;
}

export interface CampaignResult {
  device: string;
  state: string;
  at: number | null;
  result: Json;
  /** Only the results of a rollout have these. */
  health?: Health;
  health_reason?: string | null;
}

export interface Payload {
  payload?: string;
  payload_base64?: string;
}

export interface StreamRecord extends Payload {
  key: string;
  lane: number;
  offset: number;
  part?: number;
  received_at: number;
  topic: string;
  rule?: string;
  note?: string;
  note_text?: string;
}

export interface RecordPage {
  records: StreamRecord[];
  cursor: string;
  more: boolean;
}

export interface Stream {
  name: string;
  records: number;
  bytes: number;
}

export interface Rule {
  name: string;
  from: string[];
  to: string;
  enabled: boolean;
  taken: number;
  dead_letters: number;
  skipped?: number;
  lookup_misses?: number;
  odd_fields?: number;
  unknown_fields?: number;
}

export interface Connector {
  name: string;
  kind: string;
  from: string;
  state: string;
  last_error: string | null;
  lag: number;
  lag_s?: number;
  delivered?: number;
  published?: number;
}

export interface SinkOption {
  key: string;
  help: string;
  default: string;
  words: string;
  repeats: boolean;
  secret: boolean;
}

export interface SinkOptions {
  hosts: { host: string; secrets: string[]; node_aws: boolean }[];
  kinds: { kind: string; options: SinkOption[] }[];
}

export interface RuleVerdict {
  matched: boolean;
  taken: boolean;
  stream: string | null;
  key: string | null;
  dead_letter: string | null;
  reason: string | null;
  records: string[];
  skipped: string | null;
  odd_field: string | null;
  unknown_fields: number;
  state: JsonObject | null;
  position: Position | null;
}

export interface Member {
  number: number;
  address: string;
  state: string;
  linked: boolean;
  lanes: number;
  replicas?: number;
  zone?: string | null;
  witness?: boolean;
  name?: string;
  version?: string;
  usage?: Usage;
}

export interface Members {
  nodes: Member[];
  problems: string[];
  replication?: { complete: number; degraded: number; leaderless: number; settled: boolean };
}

export interface Lane {
  lane: number;
  node: number;
  replicas?: number[];
  in_sync?: number[];
}

export interface Drain {
  draining: boolean;
  safe: boolean;
  lanes: number;
  connections: number;
  failure: string | null;
}

export type Tags = Record<string, string>;

/** A place in the order of GeoJSON. */
export type LonLat = [lon: number, lat: number];

export interface ZoneShape {
  properties: { zone: string; name: string | null; radius?: number };
  geometry:
    | { type: "Polygon"; coordinates: LonLat[][] }
    | { type: "MultiPolygon"; coordinates: LonLat[][][] }
    | { type: "Point"; coordinates: LonLat };
}

export interface OpenAlert {
  alert: string;
  device: string;
  raised_at: number;
  values: JsonObject;
  acknowledged_at: number | null;
  acknowledged_by: string | null;
}

export interface AlertEvent {
  alert: string;
  device: string;
  event: "raised" | "cleared";
  /** Set if the alert was cleared by something other than its condition. */
  reason?: string;
  at: number;
  values: JsonObject;
  feature?: string;
  tags?: JsonObject;
  late?: boolean;
}

export interface Trip {
  trip: string;
  started_at: number;
  ended_at: number;
  /** The range of time that has the distance. A trip that release 0.5.0 has stored lacks it. */
  counted_from?: number;
  counted_to?: number;
  distance_m: number | null;
  /** Null if the distance is unknown. A trip that release 0.3.0 has stored lacks it. */
  distance_source?: string | null;
  top_speed: number | null;
  reason?: string;
  tags?: JsonObject;
  late?: boolean;
}
