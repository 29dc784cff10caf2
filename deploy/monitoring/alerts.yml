# Prometheus alert rules for Naru. NaruDown expects the scrape job to be named "naru".
# increase() misses what a node counts before its first scrape. So the rules for losses also fire
# for a counter that is above 0 and is new, or whose node has just started.
groups:
  - name: naru
    rules:
      - alert: NaruDown
        expr: up{job="naru"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: Check that narud runs, and that the token has not expired.
      - alert: NaruMetricsStale
        expr: time() - node_textfile_mtime_seconds{file=~"(.*/)?naru.prom"} > 300
        labels: {severity: critical}
        annotations:
          summary: "naru metrics fails on {{ $labels.instance }}"
          description: The textfile collector serves old values. Check that narud runs.
      - alert: NaruProblem
        expr: naru_problems > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a problem"
          description: Run naru status on that node.
      - alert: NaruLanesWithoutLeader
        expr: max by (job) (naru_replicated_lanes{state="leaderless"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} lanes have no leader"
          description: Some node cannot serve their sessions and streams. Run naru nodes.
      - alert: NaruReplicasMissing
        expr: max by (job) (naru_replicated_lanes{state="degraded"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} lanes lack a replica"
          description: The loss of another node can stop them. Run naru nodes.
      - alert: NaruElectionsRepeat
        expr: increase(naru_elections_total[5m]) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps holding elections"
          description: Check its disk latency, its CPU and its links to the other nodes.
      - alert: NaruLeadersUnstable
        expr: max by (job) (increase(naru_leader_changes_total[5m])) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "Lanes keep changing their leaders"
          description: Run naru nodes, and look for a member that comes and goes.
      - alert: NaruReplicaLag
        expr: naru_replica_lag_entries > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A replica is far behind {{ $labels.instance }}"
          description: Run naru status. A disk or a link is too slow.
      - alert: NaruRefillsRepeat
        expr: increase(naru_replica_refills_total[5m]) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps being refilled"
          description: Unless it is new, it cannot keep up. Check its disk and its links.
      - alert: NaruClockOffset
        expr: naru_clock_offset_milliseconds > 2000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong"
          description: Synchronize it. Certificates and AWS signatures depend on it.
      - alert: NaruBackupOverdue
        expr: naru_backup_overdue > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A backup of {{ $labels.instance }} has failed or is overdue"
          description: Run naru status, and search the log for backup_failed.
      - alert: NaruDecisionsNotBackedUp
        expr: naru_backup_decisions_lag_seconds > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A restore would undo recent revocations and erasures of {{ $labels.instance }}"
          description: Run naru status, and check the connection to the destination of backups.
      - alert: NaruCertificateExpires
        expr: naru_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.option }} of {{ $labels.used_by }} expires within 14 days"
          description: Renew the file. If it is renewed, naru status says why it is not in use.
      - alert: NaruDiskFilling
        expr: naru_disk_used_percent > 70
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is {{ $value }} % full"
          description: Streams can reject records from 80 % on. GET /v1/store lists the largest users.
      - alert: NaruDiskFullSoon
        expr: naru_disk_full_in_seconds < 3 * 86400
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full in {{ $value | humanizeDuration }}"
          description: Add space, or remove one of the largest users that naru status names.
      - alert: NaruDiskFull
        expr: min without (work) (naru_disk_room) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes for lack of disk space"
          description: Add space, or remove one of the largest users that naru status names.
      - alert: NaruMemoryLimit
        expr: naru_memory_high > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has reached memory_limit"
          description: It rejects new clients and stored messages.
      - alert: NaruBackpressure
        expr: avg_over_time(naru_shards_paused[5m]) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} pauses publishers"
          description: Its disk cannot keep up with the messages.
      - alert: NaruSlowCommits
        expr: histogram_quantile(0.99, rate(naru_commit_wait_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Commits on {{ $labels.instance }} are slow"
          description: Acknowledgements wait for the disk for more than 500 ms.
      - alert: NaruMessagesDropped
        expr: >-
          increase(naru_dropped_total{cause!~"expired|slow|node_slow"}[10m]) > 0
          or (naru_dropped_total{cause!~"expired|slow|node_slow"} > 0
          unless (naru_dropped_total offset 10m
          unless on (job, instance) naru_uptime_seconds < 600))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped messages: {{ $labels.cause }}"
          description: The metrics reference explains each cause.
      - alert: NaruDeadLetters
        expr: >-
          sum by (job, rule) (increase(naru_rule_dead_letters_total[10m]) > 0
          or (naru_rule_dead_letters_total > 0 unless (naru_rule_dead_letters_total offset 10m
          unless on (job, instance) naru_uptime_seconds < 600)))
        labels: {severity: warning}
        annotations:
          summary: "The rule {{ $labels.rule }} produces dead letters"
          description: Run naru stream tail dead-letter.
      - alert: NaruSinkDeadLetters
        expr: >-
          sum by (job, sink) (increase(naru_sink_dead_letters_total[10m]) > 0
          or (naru_sink_dead_letters_total > 0 unless (naru_sink_dead_letters_total offset 10m
          unless on (job, instance) naru_uptime_seconds < 600)))
        labels: {severity: warning}
        annotations:
          summary: "The sink {{ $labels.sink }} produces dead letters"
          description: Run naru stream tail dead-letter, and redrive them before they expire.
      - alert: NaruSinkBehind
        expr: max by (job, sink) (naru_sink_lag_seconds) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The sink {{ $labels.sink }} is more than 10 minutes behind"
          description: Run naru sinks. Its records wait in the stream, as far as the disk allows.
      - alert: NaruSinkLostRecords
        expr: >-
          sum by (job, sink) (increase(naru_sink_lost_total[10m]) > 0
          or (naru_sink_lost_total > 0 unless (naru_sink_lost_total offset 10m
          unless on (job, instance) naru_uptime_seconds < 600)))
        labels: {severity: critical}
        annotations:
          summary: "The sink {{ $labels.sink }} has lost records"
          description: They were deleted before it delivered them. Check the disk and the stream's limits.
      - alert: NaruSinkPaused
        expr: max by (job, sink) (naru_sink_paused) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The sink {{ $labels.sink }} is paused"
          description: Run naru sinks resume before its records fill the disk.
      - alert: NaruSourceLostRecords
        expr: >-
          sum by (job, source) (increase(naru_source_lost_total[10m]) > 0
          or (naru_source_lost_total > 0 unless (naru_source_lost_total offset 10m
          unless on (job, instance) naru_uptime_seconds < 600)))
        labels: {severity: critical}
        annotations:
          summary: "The source {{ $labels.source }} has lost records"
          description: Kafka deleted them before it read them. Raise the topic's retention.
      - alert: NaruSourceStalled
        expr: max by (job, source) (naru_source_stalled) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The source {{ $labels.source }} is stalled"
          description: Run naru sinks.
      - alert: NaruBridgeDown
        expr: max by (job, bridge) (naru_bridge_connected) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The bridge {{ $labels.bridge }} is not connected"
          description: Run naru status. A lazy bridge is idle by design.
