// The responses of /v1. Their types are generated; this file gives the common ones a short name,
// and spells out the members that the OpenAPI document leaves open.
import type { Json, JsonObject } from "./json";
import type { components } from "./schemas";

export type { Json, JsonObject };
export type Schema<Name extends keyof components["schemas"]> = components["schemas"][Name];
/** T with narrower types for some of its members. */
export type Narrowed<
  T,
  Members extends { [Name in keyof Members]: Name extends keyof T ? unknown : never },
> = Omit<T, keyof Members> & Members;

/** An incomplete answer names the nodes that did not respond, and counts the lanes it lacks. */
export type ClusterAnswer = Schema<"Gaps">;
export type Usage = Schema<"Usage">;
export type Status = Schema<"Status">;
export type Sample = Schema<"Sample">;
export type History = Schema<"History">;
export type Position = Schema<"Position">;
export type TrafficCounts = Schema<"TrafficCounts">;
export type Device = Schema<"Device">;
export type Certificate = Schema<"Certificate">;
export type CertificatePage = Schema<"Certificates">;
export type DeviceState = Narrowed<Schema<"State">, { metadata: { reported: JsonObject } }>;
export type Client = Narrowed<Schema<"Client">, { explain?: string[] }>;
export type Guard = Schema<"Guard">;
export type Command = Schema<"Command">;
export type Health = Schema<"RolloutHealth">;
export type Stage = Schema<"RolloutStage">;
export type Rollout = Schema<"Rollout">;
export type Campaign = Narrowed<
  Schema<"Campaign">,
  {
    command: Pick<Command, "name"> &
      Partial<Pick<Command, "payload" | "group" | "guard">> & { expires_s?: number };
  }
>;
export type CampaignResult = Schema<"CampaignResult">;
export type Payload = Schema<"Payload">;
export type StreamRecord = Schema<"Record">;
export type RecordPage = Schema<"RecordPage">;
export type Stream = Schema<"Stream">;
export type Rule = Narrowed<Schema<"Rule">, { from: string[] }>;
export type Sink = Schema<"Sink">;
export type SinkOption = Schema<"SinkOption">;
export type SinkOptions = Schema<"SinkOptions">;
export type RuleVerdict = Schema<"RuleVerdict">;
export type Member = Schema<"Node">;
export type Members = Schema<"Nodes">;
export type Lane = Schema<"Lane">;
export type Drain = Schema<"Drain">;
export type Tags = Schema<"Tags">["tags"];
export type OpenAlert = Schema<"OpenAlert">;
export type AlertEvent = Schema<"AlertEvent">;
export type Trip = Schema<"Trip">;

/** A position in a list of the fleet. The page adds the names of its open alerts. */
export type Vehicle = Narrowed<Position, { id: string; connected: boolean }> & {
  alerts?: string[];
};

/** A place in the order of GeoJSON. */
export type LonLat = [lon: number, lat: number];

export type ZoneShape = Narrowed<
  Schema<"ZoneShape">,
  {
    geometry:
      | { type: "Polygon"; coordinates: LonLat[][] }
      | { type: "MultiPolygon"; coordinates: LonLat[][][] }
      | { type: "Point"; coordinates: LonLat };
  }
>;
