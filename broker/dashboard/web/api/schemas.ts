// Generated from the OpenAPI document by `tools/dashboard types`.
import type { Json } from "./json";

export interface components {
  schemas: {
    Role: "viewer" | "commander" | "operator" | "admin";
    AclAccess: "read" | "write" | "readwrite" | "deny";
    BanKind: "client" | "user" | "address";
    CertificateState: "valid" | "expired" | "revoked";
    Health: "green" | "red";
    ClusterHealth: "healthy" | "rebalancing" | "degraded" | "outage";
    MemberState: "self" | "alive" | "suspect" | "dead" | "left" | "unknown";
    MoveStep:
      | "resting"
      | "offering"
      | "copying"
      | "holding"
      | "closing"
      | "flushing"
      | "loading"
      | "asking";
    ListenerProtocol: "http_api" | "http_firmware";
    Protocol: "3.1" | "3.1.1" | "5.0" | "lorawan";
    DisconnectReason:
      | "unknown"
      | "unspecified_error"
      | "normal_disconnection"
      | "granted_qos_1"
      | "granted_qos_2"
      | "disconnect_with_will"
      | "no_matching_subscribers"
      | "no_subscription_existed"
      | "continue_authentication"
      | "re_authenticate"
      | "connection_lost"
      | "malformed_packet"
      | "protocol_error"
      | "implementation_specific_error"
      | "unsupported_protocol_version"
      | "client_identifier_not_valid"
      | "bad_user_name_or_password"
      | "not_authorized"
      | "server_unavailable"
      | "server_busy"
      | "banned"
      | "server_shutting_down"
      | "bad_authentication_method"
      | "keep_alive_timeout"
      | "session_taken_over"
      | "topic_filter_invalid"
      | "topic_name_invalid"
      | "packet_identifier_in_use"
      | "packet_identifier_not_found"
      | "receive_maximum_exceeded"
      | "topic_alias_invalid"
      | "packet_too_large"
      | "message_rate_too_high"
      | "quota_exceeded"
      | "administrative_action"
      | "payload_format_invalid"
      | "retain_not_supported"
      | "qos_not_supported"
      | "use_another_server"
      | "server_moved"
      | "shared_subscriptions_not_supported"
      | "connection_rate_exceeded"
      | "maximum_connect_time"
      | "subscription_identifiers_not_supported"
      | "wildcard_subscriptions_not_supported"
      | "node_down";
    PresenceChange: "connected" | "disconnected";
    DeviceOrder: "id" | "last_seen" | "queued" | "bytes_today" | "bytes_month";
    OpenAlertOrder: "device" | "inbox";
    CommandState:
      | "queued"
      | "sent"
      | "delivered"
      | "accepted"
      | "running"
      | "succeeded"
      | "failed"
      | "rejected"
      | "expired"
      | "cancelled"
      | "superseded";
    CommandReason:
      | "offline"
      | "not_subscribed"
      | "blocked"
      | "unacknowledged"
      | "no_reply"
      | "unreadable_reply"
      | "waiting_for_guard"
      | "waiting_for_mapping"
      | "not_transmitted"
      | "held"
      | "paused"
      | "sender_unconfirmed"
      | "reports_refused"
      | "guard_failed"
      | "undeliverable"
      | "requested"
      | "newer_command"
      | "already_sent"
      | "token_revoked"
      | "grant_removed"
      | "device_erased";
    OfflineChoice: "notify" | "wait" | "fail";
    HoldReason: "clock" | "restore";
    CampaignState:
      | "preparing"
      | "scheduled"
      | "running"
      | "paused"
      | "held"
      | "completed"
      | "cancelled"
      | "aborted";
    RolloutHealth:
      | "pending"
      | "offline"
      | "in_progress"
      | "unconfirmed"
      | "healthy"
      | "unhealthy"
      | "silent"
      | "failed"
      | "skipped";
    CampaignResultState:
      | "pending"
      | "erased"
      | "queued"
      | "sent"
      | "delivered"
      | "accepted"
      | "running"
      | "succeeded"
      | "failed"
      | "rejected"
      | "expired"
      | "cancelled"
      | "superseded";
    DeadLetterReason:
      | "key_missing"
      | "not_json"
      | "key_too_long"
      | "too_many_keys"
      | "wrong_type"
      | "not_split"
      | "refused"
      | "no_topic";
    AlertChange: "raised" | "cleared";
    ErasureRemainderKind:
      | "retained_messages"
      | "undated_records"
      | "undated_results"
      | "unsearched_streams"
      | "state_values"
      | "commands"
      | "tags"
      | "other_keys"
      | "topic_keys"
      | "session"
      | "queues"
      | "copies";
    AlertClearReason: "definition_changed" | "state_deleted" | "device_erased" | "gap_ended";
    TripEndReason:
      | "stopped"
      | "silence"
      | "no_fix"
      | "tags_changed"
      | "requested"
      | "definition_changed"
      | "state_deleted"
      | "rolled_back"
      | "range_ended";
    DistanceSource: "positions" | "odometer";
    DistanceStatus: "complete" | "waiting" | "cut";
    DefinitionSource: "file" | "api";
    GeoJsonType:
      "FeatureCollection" | "Feature" | "Point" | "LineString" | "Polygon" | "MultiPolygon";
    TimeOrder: "asc" | "desc";
    TrackFormat: "geojson" | "gpx" | "csv";
    DiskUserKind: "stream" | "offline_session" | "other_queues";
    SinkKindName:
      | "kafka"
      | "file"
      | "http"
      | "s3"
      | "opensearch"
      | "influxdb"
      | "opentsdb"
      | "postgres"
      | "kinesis"
      | "firehose"
      | "sqs";
    SinkState: "connecting" | "delivering" | "stalled" | "paused";
    SourceState: "connecting" | "receiving" | "stalled";
    Identity: {
      caller: string;
      role: components["schemas"]["Role"] | string;
      devices: string | null;
      commands?: string[];
      groups?: string[];
      from?: number;
      to?: number;
    };
    AuditEvent: {
      at: number;
      caller: string;
      address: string;
      operation: string;
      method: string;
      target: string;
      body?: Json;
      status: number;
      id?: string;
      suppressed?: number;
    };
    UserRequest: {
      password?: string;
      password_hash?: string;
    };
    User: {
      name: string;
      scram?: boolean;
      password_hash?: string;
      version?: number;
      problem?: string;
      missing?: number[];
    };
    Users: {
      users: components["schemas"]["User"][];
      next?: string;
    };
    AclEntryRequest: {
      user?: string;
      access: components["schemas"]["AclAccess"];
      topic: string;
    };
    AclEntry: {
      name: string;
      version?: number;
      problem?: string;
      warnings?: string[];
      user?: Json;
      access: components["schemas"]["AclAccess"] | string;
      topic: Json;
      missing?: number[];
    };
    AclEntries: {
      acl: components["schemas"]["AclEntry"][];
      next?: string;
    };
    TokenRequest: {
      name: string;
      role: components["schemas"]["Role"];
      devices?: string;
      commands?: string[];
      groups?: string[];
      from?: Json;
      to?: Json;
      expires_s?: number;
      aws?: boolean;
    };
    Token: {
      name: string;
      problem?: string;
      role?: components["schemas"]["Role"] | string;
      devices?: string | null;
      commands?: string[];
      groups?: string[];
      from?: number;
      to?: number;
      id?: string;
      created_at?: number;
      expires_at?: number | null;
      aws_access_key_id?: string;
    };
    NewToken: {
      token: string;
      name: string;
      role: components["schemas"]["Role"] | string;
      devices: string | null;
      commands?: string[];
      groups?: string[];
      from?: number;
      to?: number;
      id: string;
      created_at: number;
      expires_at: number | null;
      aws_access_key_id?: string;
      aws_secret_access_key?: string;
      missing?: number[];
    };
    Tokens: {
      tokens: components["schemas"]["Token"][];
      next?: string;
    };
    TokenCancelled: {
      commands: number;
      campaigns: number;
      paused_rollouts: number;
      left: number;
    };
    TokenRevoked: {
      name: string;
      revoked: boolean;
      cancelled?: components["schemas"]["TokenCancelled"];
      id?: string;
      open_commands?: number | null;
      open_campaigns?: number | null;
      missing?: number[];
    };
    CertificateRequest: {
      csr?: string;
      certificate?: string;
      template?: string;
      claim?: boolean;
      expires_s?: number;
    };
    Certificate: {
      id: string;
      name: string;
      claim: boolean;
      template: string | null;
      state: components["schemas"]["CertificateState"] | string;
      imported: boolean;
      created_at: number;
      expires_at: number;
      revoked_at: number | null;
      certificate?: string;
      private_key?: string;
      missing?: number[];
    };
    Certificates: {
      ca: string | null;
      certificates: components["schemas"]["Certificate"][];
      next: string | null;
    };
    CertificatesRevoked: {
      name: string;
      revoked: string[];
      missing?: number[];
    };
    EnrollmentTokenRequest: {
      template?: string;
      expires_s?: number;
    };
    EnrollmentToken: {
      name: string;
      token: string;
      expires_at: number;
      missing?: number[];
    };
    Template: {
      name?: string;
      version?: number;
      acl: string[];
      device_name?: string | null;
      lifetime_s?: number | null;
      configuration?: components["schemas"]["Object"] | null;
      missing?: number[];
    };
    Templates: {
      templates: components["schemas"]["Template"][];
      next?: string;
    };
    AlertRequest: {
      when?: string;
      clear?: string;
      for?: Json;
      silent?: Json;
      signal?: string;
      tags?: string;
      each_feature?: Json;
      match?: string;
    };
    AlertDefinition: {
      name: string;
      version?: number;
      when?: string;
      clear?: string;
      for?: Json;
      silent?: Json;
      signal?: string;
      tags?: string;
      each_feature?: Json;
      match?: string;
      source?: components["schemas"]["DefinitionSource"] | string;
      problem?: string;
      warnings?: string[];
      missing?: number[];
    };
    AlertDefinitions: {
      alerts: components["schemas"]["AlertDefinition"][];
      stream: string;
    };
    AlertEvent: {
      alert: string;
      device: string;
      event: components["schemas"]["AlertChange"] | string;
      at: number;
      values: components["schemas"]["Object"];
      zone?: string;
      feature?: string;
      tags?: components["schemas"]["Object"];
      late?: boolean;
      repeat?: boolean;
      reason?: components["schemas"]["AlertClearReason"] | string;
    };
    AlertEvents: {
      events: components["schemas"]["AlertEvent"][];
      warnings?: string[];
      left_out?: components["schemas"]["LeftOutSamples"];
      next: string | null;
    };
    OpenAlert: {
      alert: string;
      device: string;
      raised_at: number;
      values: components["schemas"]["Object"];
      acknowledged_at: number | null;
      acknowledged_by: string | null;
    };
    OpenAlerts: {
      alerts: components["schemas"]["OpenAlert"][];
      total?: number;
      unacknowledged?: number;
      next: string | null;
      missing?: number[];
      missing_lanes?: number;
    };
    AlertTrialRequest: {
      alert: components["schemas"]["AlertRequest"];
      stream?: string;
      device?: string;
      from?: Json;
      to?: Json;
    };
    AlertTrial: {
      stream: string;
      records: number;
      samples: number;
      raised: number;
      cleared: number;
      truncated: boolean;
      unknown_fields: string[];
      events: components["schemas"]["AlertEvent"][];
      missing?: number[];
      missing_lanes?: number;
    };
    TripRequest: {
      begin: string;
      end?: string;
      for?: Json;
      silent?: Json;
      odometer?: string;
      tags?: string;
      speed?: string;
      match?: string;
    };
    TripDefinition: {
      name: string;
      version?: number;
      begin: string;
      end?: string;
      for?: Json;
      silent?: Json;
      odometer?: string;
      tags?: string;
      speed?: string;
      match?: string;
      source?: components["schemas"]["DefinitionSource"] | string;
      problem?: string;
      warnings?: string[];
      missing?: number[];
    };
    TripDefinitions: {
      trips: components["schemas"]["TripDefinition"][];
      stream: string;
    };
    Trip: {
      trip: string;
      device: string;
      started_at: number;
      ended_at: number;
      counted_from?: number;
      counted_to?: number;
      start: components["schemas"]["Coordinates"] | null;
      end: components["schemas"]["Coordinates"] | null;
      distance_m: number;
      distance_source?: (components["schemas"]["DistanceSource"] | string) | null;
      top_speed: number | null;
      tags?: components["schemas"]["Object"];
      undated?: boolean;
      reason?: components["schemas"]["TripEndReason"] | string;
      late?: boolean;
    };
    Trips: {
      trips: components["schemas"]["Trip"][];
      warnings?: string[];
      left_out?: components["schemas"]["LeftOutSamples"];
      reported_until?: number | null;
      next: string | null;
    };
    Distance: {
      device: string;
      trip: string | null;
      from: number;
      to: number;
      distance_m: number | null;
      distance_min_m?: number;
      distance_max_m?: number;
      distance_source: (components["schemas"]["DistanceSource"] | string) | null;
      status: components["schemas"]["DistanceStatus"] | string;
      reported_until: number | null;
      gaps: components["schemas"]["DataGap"][];
      drives: components["schemas"]["Trip"][];
      warnings?: string[];
    };
    DataGap: {
      from: number;
      to: number;
    };
    LeftOutSamples: {
      samples?: number;
      from: number;
      to: number;
    };
    OpenTrip: {
      trip: string;
      device: string;
      started_at: number;
      start: components["schemas"]["Coordinates"] | null;
      position: components["schemas"]["Coordinates"] | null;
      distance_m: number;
      distance_source: (components["schemas"]["DistanceSource"] | string) | null;
      top_speed: number | null;
      undated?: boolean;
      tags?: components["schemas"]["Object"];
    };
    OpenTrips: {
      trips: components["schemas"]["OpenTrip"][];
      next: string | null;
      missing?: number[];
      missing_lanes?: number;
    };
    ZoneRequest: {
      geojson: Json;
      margin_m?: number | null;
    };
    ZoneDefinition: {
      name: string;
      version?: number;
      problem?: string;
      warnings?: string[];
      geojson: Json;
      margin_m?: number | null;
      missing?: number[];
    };
    ZoneSummary: {
      name: string;
      problem?: string;
      warnings?: string[];
      source: components["schemas"]["DefinitionSource"] | string;
      margin_m: number;
      features: number;
      points: number;
    };
    ZoneDefinitions: {
      zones: components["schemas"]["ZoneSummary"][];
    };
    Geometry: {
      type: components["schemas"]["GeoJsonType"] | string;
      coordinates: Json[];
    };
    ZoneShapeProperties: {
      zone: string;
      name: string | null;
      radius?: number;
    };
    ZoneShape: {
      type: components["schemas"]["GeoJsonType"] | string;
      geometry: components["schemas"]["Geometry"];
      properties: components["schemas"]["ZoneShapeProperties"];
    };
    ZoneShapes: {
      type: components["schemas"]["GeoJsonType"] | string;
      features: components["schemas"]["ZoneShape"][];
      truncated: boolean;
    };
    SignalHistory: {
      signals: {
        [key: string]: Json[][];
      };
      warnings?: string[];
      thinned: boolean;
      truncated: boolean;
    };
    TrackProperties: {
      device: string;
      times: number[];
      thinned: boolean;
      truncated: boolean;
    };
    Track: {
      type: components["schemas"]["GeoJsonType"] | string;
      warnings?: string[];
      geometry: components["schemas"]["Geometry"];
      properties: components["schemas"]["TrackProperties"];
    };
    TagsRequest: {
      tags: {
        [key: string]: string | null;
      };
    };
    Tags: {
      device: string;
      tags: {
        [key: string]: string;
      };
    };
    TagsImported: {
      devices: number;
      changed: number;
      unknown: number;
      unknown_ids?: string[];
      removed?: number;
      removals?: components["schemas"]["TagRemoval"][];
      keys: string[];
      dry_run: boolean;
    };
    TagRemoval: {
      device: string;
      key: string;
    };
    DeviceErased: {
      device: string;
      known: boolean;
      from: number | null;
      to: number | null;
      erased: components["schemas"]["ErasedCounts"];
      left: components["schemas"]["ErasureRemainder"][];
    };
    ErasedCounts: {
      records: number;
      retained_messages: number;
      state_values: number;
      commands: number;
      command_results: number;
      open_alerts: number;
      open_trips: number;
      tags: number;
    };
    ErasureRemainder: {
      kind: components["schemas"]["ErasureRemainderKind"] | string;
      count: number | null;
      names: string[];
      reason: string;
    };
    TrafficCounts: {
      bytes: number;
      bytes_in: number;
      bytes_out: number;
      connects: number;
    };
    DeviceTraffic: {
      today: components["schemas"]["TrafficCounts"];
      month: components["schemas"]["TrafficCounts"];
    };
    Device: {
      id: string;
      connected: boolean;
      last_seen: number | null;
      connected_at: number | null;
      address: string | null;
      node: number | null;
      protocol: (components["schemas"]["Protocol"] | string) | null;
      identity: string | null;
      gateway?: string;
      disconnect_reason: (components["schemas"]["DisconnectReason"] | string) | null;
      queued: number;
      traffic?: components["schemas"]["DeviceTraffic"];
      position?: components["schemas"]["Position"] | null;
      tags?: {
        [key: string]: string;
      };
      mapped_commands?: string[];
      signals?: {
        [key: string]: Json;
      };
    };
    Devices: {
      devices: components["schemas"]["Device"][];
      next: string | null;
      missing?: number[];
      missing_lanes?: number;
    };
    UnknownNames: {
      warnings: string[];
    };
    PresenceEvent: {
      device: string;
      event: components["schemas"]["PresenceChange"] | string;
      at: number;
      epoch: number;
      address: string | null;
      node: number | null;
      protocol: components["schemas"]["Protocol"] | string;
      identity: string | null;
      gateway?: string;
      reason?: components["schemas"]["DisconnectReason"] | string;
      last_seen?: number;
    };
    Coordinates: {
      lat: number;
      lon: number;
    };
    Position: {
      lat: number;
      lon: number;
      at: number;
      id?: string;
      connected?: boolean;
      speed?: number;
      heading?: number;
    };
    Positions: {
      positions: components["schemas"]["Position"][];
      next: string | null;
      missing?: number[];
      missing_lanes?: number;
    };
    StateRequest: {
      reported?: components["schemas"]["Object"] | null;
      desired?: components["schemas"]["Object"] | null;
      version?: number;
    };
    State: {
      device: string;
      version: number;
      updated_at: number;
      reported: components["schemas"]["Object"];
      desired: components["schemas"]["Object"];
      delta: components["schemas"]["Object"];
      metadata: components["schemas"]["Object"];
    };
    ShadowRequest: {
      state: components["schemas"]["Object"] | null;
      version?: number;
      clientToken?: string;
    };
    Shadow: {
      version: number;
      timestamp: number;
      state?: components["schemas"]["Object"] | null;
      metadata?: components["schemas"]["Object"];
      clientToken?: string;
    };
    Shadows: {
      results: string[];
      timestamp: number;
    };
    Refusal: {
      at: number;
      cause: string;
      address: string;
      user: string | null;
      count: number;
    };
    LastRefusal: {
      refusal: components["schemas"]["Refusal"] | null;
      missing?: number[];
    };
    Flapping: {
      connects: number;
      takeovers: number;
      since: number;
      last_at: number;
      address: string;
      evicted_address: string | null;
      explain: string;
    };
    ClientFlapping: {
      flapping: components["schemas"]["Flapping"] | null;
    };
    BanRequest: {
      reason_text?: string;
      expires_s?: number;
    };
    Ban: {
      kind: components["schemas"]["BanKind"] | string;
      value: string;
      reason_text: string | null;
      created_at: number;
      expires_at: number | null;
      only_user?: string;
      connections?: number;
      uncounted?: number[];
      dry_run?: boolean;
      missing?: number[];
    };
    ClientBan: {
      explain: string | null;
    };
    Bans: {
      bans: components["schemas"]["Ban"][];
      next?: string;
    };
    BanDeleted: {
      kind: components["schemas"]["BanKind"] | string;
      value: string;
      deleted: boolean;
      missing?: number[];
    };
    TraceLine: {
      at: number;
      node: number | null;
      node_name: string | null;
      address: string | null;
      direction: string;
      type: string;
      packet_id?: number;
      qos?: number;
      topic?: string;
      why?: string;
      payload_bytes?: number;
      payload?: string;
      payload_base64?: string;
    } & {
      [key: string]: Json;
    };
    TracePage: {
      id: string;
      client_id: string;
      remaining_ms: number;
      payload_bytes: number;
      dropped: number;
      lines: components["schemas"]["TraceLine"][];
      missing?: number[];
      missing_names?: string[];
    };
    Will: {
      topic: string;
      qos: number;
      retain: boolean;
      payload_bytes: number;
      delay_s: number;
    };
    Delivery: {
      topic?: string;
      receives: boolean;
      reasons: string[];
    };
    Client: {
      client_id: string;
      connected: boolean;
      user?: string | null;
      lane?: number;
      node?: number | null;
      address?: string | null;
      protocol?: (components["schemas"]["Protocol"] | string) | null;
      keep_alive_s?: number | null;
      epoch?: number | null;
      connected_at?: number | null;
      disconnected_at?: number | null;
      reason?: (components["schemas"]["DisconnectReason"] | string) | null;
      clean_start?: boolean | null;
      session?: boolean | null;
      session_expiry_s?: number | null;
      subscriptions?: components["schemas"]["TopicSubscription"][] | null;
      queued?: number;
      queued_bytes?: number;
      in_flight?: number | null;
      window?: number | null;
      throttled?: number;
      is_throttled?: boolean;
      variables?: {
        [key: string]: string | null;
      };
      will?: components["schemas"]["Will"] | null;
      explain?: Json;
      delivery?: components["schemas"]["Delivery"];
    };
    Clients: {
      clients: components["schemas"]["Client"][];
      next?: string | null;
      missing?: number[];
      missing_lanes?: number;
    };
    Disconnected: {
      client_id: string;
      kicked: boolean;
    };
    SessionDeleted: {
      client_id: string;
      ended: boolean;
      queued: number;
    };
    TopicSubscription: {
      filter: string;
      group?: string | null;
      qos: number;
      no_local?: boolean;
      retain_as_published?: boolean;
      retain_handling?: number;
      subscription_id?: number | null;
    };
    Subscription: {
      client_id: string;
      connected: boolean;
      filter: string;
      group?: string | null;
      qos: number;
      no_local?: boolean;
      retain_as_published?: boolean;
      retain_handling?: number;
      subscription_id?: number | null;
    };
    Subscriptions: {
      subscriptions: components["schemas"]["Subscription"][];
      next?: string | null;
      missing?: number[];
      missing_lanes?: number;
    };
    Guard: {
      condition: string;
      max_age_s?: number;
      any_age?: boolean;
      wait?: boolean;
      for_s?: number;
    };
    MappingRequest: {
      match: Json;
      command?: Json;
      topic: string;
      payload?: string;
      result?: string;
      succeeded_when?: string;
      failed_when?: string;
      via?: string;
      availability?: string;
    };
    Mapping: {
      name: string;
      version?: number;
      match: Json;
      command?: Json;
      topic: string;
      payload?: string;
      result?: string;
      succeeded_when?: string;
      failed_when?: string;
      via?: string;
      availability?: string;
      problem?: string;
      missing?: number[];
    };
    Mappings: {
      mappings: components["schemas"]["Mapping"][];
      next?: string;
    };
    CommandRequest: {
      name: string;
      payload?: Json;
      expires_s?: number;
      id?: string;
      group?: string;
      guard?: components["schemas"]["Guard"];
      if_offline?: components["schemas"]["OfflineChoice"];
    };
    CommandStep: {
      state: components["schemas"]["CommandState"] | string;
      at: number;
    };
    Command: {
      id: string;
      chosen_id?: string;
      device: string;
      name: string;
      payload: Json;
      group: string | null;
      state: components["schemas"]["CommandState"] | string;
      version: number;
      created_at: number;
      expires_at: number;
      states: components["schemas"]["CommandStep"][];
      result: Json;
      sender?: string;
      token_id?: string;
      guard?: components["schemas"]["Guard"];
      reason_code?: components["schemas"]["CommandReason"] | string;
      queued_reason?: string;
      warnings?: string[];
    };
    Commands: {
      commands: components["schemas"]["Command"][];
      next?: string;
    };
    SenderCommands: {
      commands: components["schemas"]["Command"][];
      next?: string;
    };
    SenderCancelled: {
      commands: number;
      campaigns: number;
      left: number;
    };
    CommandEvent: {
      device: string;
      id: string;
      chosen_id?: string;
      name: string;
      group: string | null;
      state: components["schemas"]["CommandState"] | string;
      at: number;
      version: number;
      result: Json;
      reason_code?: components["schemas"]["CommandReason"] | string;
      undelivered?: boolean;
      queued_reason?: string;
      sender?: string;
      payload?: Json;
      expires_at?: number;
    };
    HeldCommand: {
      device: string;
      id: string;
      chosen_id?: string;
      name: string;
      created_at: number;
      expires_at?: number | null;
      reason: components["schemas"]["HoldReason"] | string;
    };
    HeldCommands: {
      count: number;
      commands?: components["schemas"]["HeldCommand"][];
      earliest_time?: number;
      warnings?: string[];
      missing?: number[];
      missing_lanes?: number;
    };
    AbortThreshold: {
      failed_percent: number;
      min_results?: number;
    };
    CampaignRequest: {
      command?: components["schemas"]["CommandRequest"];
      id?: string;
      devices?: string[];
      match?: string;
      where?: string;
      tags?: {
        [key: string]: string;
      };
      selection?: string;
      start_at?: number;
      rate?: number;
      abort?: components["schemas"]["AbortThreshold"];
      dry_run?: boolean;
      reached_by?: string;
      firmware?: components["schemas"]["FirmwareName"];
      stages?: Json[];
      soak_s?: number;
      healthy?: string;
      report_within_s?: number;
      enough_percent?: number;
      pause_percent?: number;
    };
    RolloutStage: {
      devices: number;
      opened_at: number | null;
      pending: number;
      offline: number;
      in_progress: number;
      unconfirmed: number;
      healthy: number;
      unhealthy: number;
      silent: number;
      failed: number;
      skipped: number;
    };
    Rollout: {
      stage: number;
      stages: components["schemas"]["RolloutStage"][];
      reason: string | null;
      soak_until: number | null;
      soak_s: number;
      healthy: string | null;
      report_within_s: number;
      enough_percent: number;
      pause_percent: number;
    };
    Campaign: {
      id: string;
      chosen_id?: string;
      state: components["schemas"]["CampaignState"] | string;
      command_id: string;
      command: components["schemas"]["Object"];
      match: string | null;
      where: string | null;
      rate: number | null;
      abort: components["schemas"]["AbortThreshold"] | null;
      created_at: number;
      start_at: number;
      ended_at: number | null;
      devices: number;
      firmware: components["schemas"]["FirmwareName"] | null;
      rollout: components["schemas"]["Rollout"] | null;
      sender?: string;
      token_id?: string;
      totals: {
        [key: string]: number;
      };
      left_out?: number;
      unknown_devices?: string[] | null;
      warnings?: string[];
      preview?: string[];
      selection?: string;
      missing?: number[];
      missing_lanes?: number;
    };
    Campaigns: {
      campaigns: components["schemas"]["Campaign"][];
    };
    CampaignResult: {
      device: string;
      state: components["schemas"]["CampaignResultState"] | string;
      at: number | null;
      result: Json;
      health?: components["schemas"]["RolloutHealth"] | string;
      health_reason?: string | null;
    };
    CampaignResults: {
      results: components["schemas"]["CampaignResult"][];
      next: string | null;
    };
    Object: Record<string, Json>;
    Error: {
      error: string;
    } & {
      [key: string]: Json;
    };
    Gaps: {
      missing?: number[];
      missing_lanes?: number;
    };
    NodeInfo: {
      id: string;
      version: string;
      uptime_s: number;
      store_time: number;
      shards: number;
    };
    Listener: {
      address: string;
      port: number;
      protocol?: components["schemas"]["ListenerProtocol"] | string;
    };
    Bridge: {
      name: string;
      connected: boolean;
      state: string;
      address: string;
      client_id: string;
      queued: number;
      sent: number;
      received: number;
      dropped: number;
    };
    Usage: {
      disk_percent: number;
      memory_bytes: number;
      cpu_percent: number;
      connections: number;
      sync_us_p99: number;
    };
    Status: {
      node: components["schemas"]["NodeInfo"];
      health: components["schemas"]["Health"] | string;
      problems: string[];
      warnings?: string[];
      connections: number;
      sessions: number;
      sessions_connected: number;
      subscriptions: number;
      retained: number;
      queued_messages: number;
      delayed_messages: number;
      spooled_messages: number;
      counters: {
        [key: string]: number;
      };
      commits: {
        [key: string]: number;
      };
      usage?: components["schemas"]["Usage"];
      streams: components["schemas"]["Stream"][];
      commands: {
        [key: string]: number;
      };
      listeners: components["schemas"]["Listener"][];
      format_version?: number;
      behaviour?: string;
      cluster?: components["schemas"]["ClusterState"];
      bridges?: components["schemas"]["Bridge"][];
      sinks?: components["schemas"]["Sink"][];
    };
    Totals: {
      connections: number;
      sessions: number;
      sessions_connected: number;
      queued_messages: number;
      delayed_messages: number;
      streams: components["schemas"]["Stream"][];
      commands: {
        [key: string]: number;
      };
      missing?: number[];
      missing_lanes?: number;
    };
    Sample: {
      at: number;
      connections: number;
      received: number;
      sent: number;
      dropped: number;
      sink_lag: number;
      commit_p99_us: number;
    };
    History: {
      interval_s: number;
      until: number;
      samples: components["schemas"]["Sample"][];
      missing?: number[];
      missing_lanes?: number;
    };
    Liveness: {
      live: boolean;
    };
    Readiness: {
      ready: boolean;
      reasons: string[];
    };
    Reloaded: {
      problems: string[];
    };
    DefaultExpiries: {
      defaults: components["schemas"]["DefaultExpiry"][];
    };
    DefaultExpiry: {
      filter: string;
      expires_s: number | null;
    };
    Node: {
      number: number;
      node: string;
      address: string;
      state: components["schemas"]["MemberState"] | string;
      linked: boolean;
      lanes: number;
      serving?: boolean;
      disk_ok?: boolean;
      feature_level_max?: number;
      replicas?: number;
      zone?: string | null;
      witness?: boolean;
      draining?: boolean;
      differences?: string[];
      name?: string;
      version?: string;
      usage?: components["schemas"]["Usage"];
      clock_offset_ms?: number;
    };
    ClusterState: {
      state: components["schemas"]["ClusterHealth"] | string;
      replicated: boolean;
      drained?: number[];
      notice?: string;
      clock_offset_ms?: number;
    };
    Replication: {
      has_majority: boolean;
      complete: number;
      degraded: number;
      leaderless: number;
      settled: boolean;
    };
    Nodes: {
      nodes: components["schemas"]["Node"][];
      feature_level?: number;
      format_version?: number;
      max_format_version?: number;
      format_held_by?: number[];
      behaviour?: string;
      behaviour_option?: string;
      settings?: {
        [key: string]: string;
      };
      packaged_settings?: string[];
      problems: string[];
      own_warnings?: string[];
      own_problems?: string[];
      cluster?: components["schemas"]["ClusterState"];
      replication?: components["schemas"]["Replication"];
    };
    ForgottenNode: {
      forgotten: number;
      lanes: number;
      replicas?: number;
      forced?: boolean;
    };
    Lane: {
      lane: number;
      node: number;
      replicas?: number[];
      in_sync?: number[];
    };
    Lanes: {
      lanes: components["schemas"]["Lane"][];
    };
    MoveRequest: {
      lanes: number[];
      to: number;
    };
    MoveStarted: {
      from: number[];
    };
    Move: {
      step: components["schemas"]["MoveStep"] | string;
      waiting: number;
      failure: string | null;
      explain?: string | null;
    };
    Drain: {
      draining: boolean;
      step?: components["schemas"]["MoveStep"] | string;
      waiting?: number;
      failure?: string | null;
      explain?: string | null;
      catching_up?: boolean;
      stop_conflicts?: number[];
      handed_over?: boolean;
      rate?: number | null;
      lanes?: number;
      connections?: number;
      spooled?: number;
      safe?: boolean;
      replicas?: number;
      retired?: boolean;
    };
    BalancedNode: {
      number: number;
      name?: string;
      address: string;
      accepting: boolean;
      before: number | null;
      surplus: number;
      disconnected: number;
      after: number | null;
    };
    Balance: {
      balanced: boolean;
      failure: string | null;
      dry_run: boolean;
      rate: number;
      disconnected: number;
      not_returned: number;
      nodes: components["schemas"]["BalancedNode"][];
    };
    LostLanes: {
      empty: number[];
      outdated: number[];
      includes_record_set: boolean;
    };
    Route: {
      filter: string;
      node: number;
      by_clients: boolean;
      lanes: number[];
    };
    RouteTotals: {
      node: number;
      by_clients: number;
      by_lanes: number;
    };
    Routes: {
      nodes: components["schemas"]["RouteTotals"][];
      routes: components["schemas"]["Route"][];
      next?: string | null;
    };
    Cluster: {
      cluster: string;
    };
    Upgrade: {
      feature_level: number;
    };
    JoinTokenId: {
      id: string;
    };
    StoreFamily: {
      name: string;
      rows: number;
      bytes: number;
    };
    DiskUser: {
      kind: components["schemas"]["DiskUserKind"] | string;
      name: string;
      bytes: number;
    };
    Store: {
      directory: string;
      format: number;
      starts: number;
      has_data?: boolean;
      families: components["schemas"]["StoreFamily"][];
      log_bytes: number;
      buffer_bytes: number;
      free_bytes: number;
      full_in_s?: number | null;
      largest_users?: components["schemas"]["DiskUser"][];
      write_rate_max?: number;
      writes_stopped?: boolean;
      journal: {
        [key: string]: number | null;
      };
    };
    BackupRequest: {
      directory: string;
      keep?: number | null;
    };
    Backup: {
      directory: string;
      taken_at: number;
      deleted?: string[];
      warnings?: string[];
      files: number;
      bytes: number;
    };
    RestoreAcknowledged: {
      acknowledged: boolean;
      missing?: number[];
    };
    ScheduledBackup: {
      name: string;
      taken_at: number;
      is_cluster: boolean;
      has_site_files: boolean;
      is_damaged: boolean;
      bytes: number;
      sent_bytes: number;
    };
    ScheduledBackups: {
      destination: string;
      is_running: boolean;
      failure?: string;
      backups?: components["schemas"]["ScheduledBackup"][];
    };
    RequestedBackup: {
      requested_at: number;
    };
    EntryRequest: {
      value: Json;
    };
    Entry: {
      name: string;
      version: number;
      value?: Json;
    };
    Entries: {
      records: components["schemas"]["Entry"][];
      next?: string;
    };
    Deleted: {
      name: string;
      deleted: boolean;
      missing?: number[];
    };
    PublishRequest: {
      topic: string;
      payload?: Json;
      payload_base64?: string;
      qos?: number;
      retain?: boolean;
      expires_s?: number;
      content_type?: string;
      response_topic?: string;
      correlation_data?: string;
      utf8?: boolean;
      user_properties?: {
        [key: string]: string;
      }[];
    };
    Published: {
      matched: boolean;
    };
    Payload: {
      payload?: string;
      payload_base64?: string;
    };
    Retained: {
      topic: string;
      payload_bytes: number;
      qos: number;
      client_id: string | null;
      received_at: number;
      expires_at: number | null;
      payload?: string;
      payload_base64?: string;
    };
    RetainedPage: {
      retained: components["schemas"]["Retained"][];
      next?: string | null;
    };
    TopicActivity: {
      topic: string;
      count: number;
      retain: boolean;
      payload_bytes: number;
      truncated: boolean;
      payload?: string;
      payload_base64?: string;
    };
    TopicsEvent: {
      at: number;
      skipped: number;
      topics: components["schemas"]["TopicActivity"][];
    };
    RuleRequest: {
      from: Json;
      to: string;
      where?: string;
      select?: Json;
      key?: string;
      time?: string;
      split?: string;
      pace?: string;
      payload?: string;
      each_key?: string;
      transient?: string;
      each_where?: string;
      each_select?: Json;
      position?: string;
      time_zone?: string;
      compression?: string;
      proto?: string;
      proto_descriptor_set?: string;
      proto_message?: string;
    };
    RuleTestRequest: {
      rule: components["schemas"]["RuleRequest"];
      topic: string;
      payload?: Json;
      payload_base64?: string;
      payload_hex?: string;
      client_id?: string;
    };
    RuleVerdict: {
      other_keys?: string[];
      rule: string;
      matched: boolean;
      filter: string | null;
      taken: boolean;
      stream: string | null;
      key: string | null;
      dead_letter: (components["schemas"]["DeadLetterReason"] | string) | null;
      reason: string | null;
      records: string[];
      skipped: string | null;
      lookup_miss: string | null;
      odd_field: string | null;
      unknown_fields: number;
      state: components["schemas"]["Object"] | null;
      position: components["schemas"]["Position"] | null;
    };
    RuleDefinition: {
      name: string;
      version?: number;
      problem?: string;
      from: Json;
      to: Json;
      warnings?: string[];
      missing?: number[];
    } & {
      [key: string]: Json;
    };
    Rule: {
      name: string;
      problem?: string;
      from: Json;
      to: string;
      enabled: boolean;
      changed_at: number | null;
      matched: number;
      taken: number;
      dead_letters: number;
      passed_over: number;
      skipped?: number;
      lookup_misses?: number;
      odd_fields?: number;
      unknown_fields?: number;
    };
    Rules: {
      rules: components["schemas"]["Rule"][];
      missing?: number[];
      missing_lanes?: number;
    };
    RuleSwitch: {
      name: string;
      enabled: boolean;
      changed_at: number | null;
      missing?: number[];
    };
    StreamRequest: {
      retention?: string;
      retention_bytes?: Json;
      wait_for_sinks?: Json;
      follow_disk?: Json;
      keys_max?: Json;
    };
    StreamDefinition: {
      name: string;
      version?: number;
      problem?: string;
      missing?: number[];
    } & {
      [key: string]: Json;
    };
    Stream: {
      name: string;
      problem?: string;
      records: number;
      bytes: number;
      keys: number;
      retention_s?: number;
      retention_bytes?: number;
      wait_for_sinks?: boolean;
      follow_disk?: boolean;
    };
    Streams: {
      streams: components["schemas"]["Stream"][];
      missing?: number[];
      missing_lanes?: number;
    };
    StreamLane: {
      lane: number;
      first: number;
      end: number;
      since: number;
      gaps?: string;
    };
    StreamLanes: {
      lanes: components["schemas"]["StreamLane"][];
    };
    Record: {
      stream: string;
      key: string;
      sequence: number;
      lane: number;
      offset: number;
      received_at: number;
      client_id?: string | null;
      epoch?: number | null;
      publish?: number | null;
      topic?: string;
      payload?: string;
      payload_base64?: string;
      part?: number;
      parts?: number;
      rule?: string;
      note?: components["schemas"]["DeadLetterReason"] | string;
      note_text?: string;
    };
    RecordPage: {
      records: components["schemas"]["Record"][];
      cursor: string;
      more: boolean;
      lost?: number;
      missing?: number[];
      missing_lanes?: number;
    };
    StreamCleared: {
      name: string;
      records: number;
      missing?: number[];
      missing_lanes?: number;
    };
    RedriveRequest: {
      until?: string;
    };
    Redriven: {
      taken: number;
      dead_letters: number;
      left_out: number;
      until?: string;
      more: boolean;
      missing?: number[];
      missing_lanes?: number;
    };
    ConsumerRequest: {
      cursor: string;
    };
    Consumer: {
      name: string;
      cursor?: string;
      lag?: number;
      lost?: number;
      missing?: number[];
      missing_lanes?: number;
    };
    Consumers: {
      consumers: components["schemas"]["Consumer"][];
    };
    SinkRequest: {
      kind: components["schemas"]["SinkKindName"];
      from: string;
    } & {
      [key: string]: Json;
    };
    SinkDefinition: {
      name: string;
      version?: number;
      problem?: string;
      kind: components["schemas"]["SinkKindName"] | string;
      from: string;
      missing?: number[];
    } & {
      [key: string]: Json;
    };
    SinkHost: {
      host: string;
      secrets: string[];
      node_aws: boolean;
    };
    SinkOption: {
      key: string;
      help: string;
      default: string;
      words: string;
      repeats: boolean;
      secret: boolean;
    };
    SinkKind: {
      kind: components["schemas"]["SinkKindName"] | string;
      options: components["schemas"]["SinkOption"][];
    };
    SinkOptions: {
      hosts: components["schemas"]["SinkHost"][];
      kinds: components["schemas"]["SinkKind"][];
    };
    Sink: {
      name: string;
      kind: components["schemas"]["SinkKindName"] | string;
      from: string;
      target: string;
      state: components["schemas"]["SinkState"] | string;
      since_s: number;
      last_error: string;
      lag: number;
      lag_s: number;
      delivered: number;
      dead_letters: number;
      retention_in_s?: number;
      lost: number;
    };
    Source: {
      name: string;
      kind: components["schemas"]["SinkKindName"] | string;
      from: Json;
      to: string;
      address: string;
      state: components["schemas"]["SourceState"] | string;
      since_s: number;
      last_error: string;
      lag: number;
      published: number;
      dead_letters: number;
      lost_records?: number;
    };
    Sinks: {
      sinks: components["schemas"]["Sink"][];
      sources: components["schemas"]["Source"][];
      missing?: number[];
      missing_lanes?: number;
    };
    SinkTest: {
      name: string;
      ok: boolean;
      detail: string;
    };
    SinkRewind: {
      name: string;
      to: number;
      dry_run: boolean;
      records: number;
      exact: boolean;
      truncated: boolean;
      complete: boolean;
      oldest_at?: number;
    };
    SinkSwitch: {
      name: string;
      paused: boolean;
      missing?: number[];
      stored?: boolean;
    };
    FirmwareName: {
      name: string;
      version: string;
    };
    FirmwareFile: {
      name: string;
      version: string;
      size: number;
      sha256: string;
      created_at: number;
      missing?: number[];
    };
    FirmwareFiles: {
      enabled: boolean;
      files: components["schemas"]["FirmwareFile"][];
    };
    FirmwareVersion: {
      version: string;
      devices: number;
    };
    FirmwareVersions: {
      field: string;
      versions: components["schemas"]["FirmwareVersion"][];
      others: number;
      unknown: number;
      missing?: number[];
      missing_lanes?: number;
    };
  };
  responses: never;
  parameters: never;
  requestBodies: never;
  headers: never;
  pathItems: never;
}
