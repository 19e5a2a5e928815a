# Alert rules for Synod. docs/reference/metrics.md describes each metric and its remedy.
# The health status uses the same conditions and thresholds (cluster/src/node/status/health-rules.ts).
groups:
  - name: synod
    rules:
      - alert: ConsistencyCheckFailed
        expr: synod_consistency_check_failed > 0
        annotations:
          summary: "the consistency check failed ({{ $labels.check }}); run `synod verify`"
      - alert: ReplicasDiffer
        expr: max by (job) (synod_replica_mismatch) > 0
        annotations:
          summary: "replicas differ; see `synod status` before you delete or replace any"
      - alert: MembersUnlisted
        expr: max by (job) (synod_unlisted_members) > 0
        annotations:
          summary: "the founding member can create a second cluster after a disk loss; see `synod status`"
      - alert: NodeDown
        expr: up{job="synod"} == 0
        for: 30s
        annotations: { summary: "{{ $labels.node }} is unreachable; fault tolerance is reduced" }
      - alert: NodeNotReady
        expr: synod_starting > 0
        for: 5m
        annotations:
          summary: "{{ $labels.node }} is not ready; see `synod status`"
      - alert: NoNodesDiscovered
        expr: absent(up{job="synod"})
        for: 1m
        annotations: { summary: "Prometheus has no nodes to scrape; check /metrics/targets of the dashboard" }
      - alert: PeerUnreachable
        expr: >
          synod_link_up == 0
          and on (peer) label_replace(up{job="synod"} == 1, "peer", "$1", "node", "(.*)")
        for: 30s
        annotations:
          summary: "{{ $labels.node }} cannot reach {{ $labels.peer }}; check the network"
      - alert: GroupWithoutLeader
        expr: max by (group) (synod_group_leader) == 0
        for: 10s
        annotations: { summary: "{{ $labels.group }} has no leader, so its keys are unavailable" }
      - alert: LeadersChangeOften
        expr: >
          max by (group) (synod_group_leader_changes_total - synod_group_leader_changes_total offset 1m) > 2
        for: 5m
        annotations: { summary: "{{ $labels.group }} has frequent leader changes; see `synod events`" }
      - alert: TransactionInDoubt
        expr: synod_transactions_longest_doubt_seconds > 1
        for: 5s
        annotations: { summary: "a transaction in {{ $labels.group }} is in doubt and holds its locks" }
      - alert: RequestsFailing
        expr: synod_requests_failing > 0
        for: 1m
        annotations:
          summary: "requests to {{ $labels.node }} fail or are delayed; see `synod status`"
      - alert: Overloaded
        expr: rate(synod_admission_refused_total[1m]) > 0
        for: 1m
        annotations: { summary: "{{ $labels.node }} is overloaded and is rejecting requests" }
      - alert: NoRoom
        expr: synod_full > 0
        annotations: { summary: "{{ $labels.node }} rejects new data: a node is low on memory or disk" }
      - alert: PausedForDisk
        expr: synod_background_paused{resource="disk"} > 0
        for: 5s
        annotations: { summary: "background work on {{ $labels.node }} is paused for lack of disk space" }
      - alert: PausedForMemory
        expr: synod_background_paused{resource="heap"} > 0
        for: 5m
        annotations: { summary: "background work on {{ $labels.node }} is waiting for memory" }
      - alert: NodeSlow
        expr: >
          synod_queue_delay_seconds > 0.05
          and synod_queue_delay_seconds >= 3 * scalar(min(synod_queue_delay_seconds))
          or (synod_delay_seconds{cause="disk"} > 0.045 or synod_delay_seconds{cause="event loop"} > 0.81)
          >= on (cause) group_left () 3 * min by (cause) (synod_delay_seconds)
        for: 1m
        annotations:
          summary: "{{ $labels.node }} has a high {{ or $labels.cause `queueing` }} delay; see `synod status`"
      - alert: ReplicaLagging
        expr: synod_group_lag_seconds > 2
        for: 1m
        annotations:
          summary: "{{ $labels.node }} is lagging in {{ $labels.group }}"
      - alert: SlowDisk
        expr: histogram_quantile(0.99, sum by (node, le) (rate(synod_commit_duration_seconds_bucket[1m]))) > 0.1
        for: 5m
        annotations: { summary: "p99 disk commit latency on {{ $labels.node }} is above 100 ms" }
      - alert: DiskStalled
        expr: synod_commit_age_seconds > 5
        for: 15s
        annotations: { summary: "a disk commit on {{ $labels.node }} has been running for over 5 s" }
      - alert: ActorFailed
        expr: increase(synod_actor_failures_total[5m]) > 0
        annotations:
          { summary: "an actor on {{ $labels.node }} failed because of a bug; the log has the details" }
      - alert: ClockOff
        expr: abs(synod_link_clock_offset_seconds) > 1
        for: 1m
        annotations:
          { summary: "the clocks of {{ $labels.node }} and {{ $labels.peer }} differ by over 1 s; check NTP" }
      - alert: CertificateExpiring
        expr: synod_tls_certificate_expiring > 0
        annotations:
          summary: "the TLS certificate of {{ $labels.node }} expires soon or has expired; renew it"
      - alert: CertificateReloadFailing
        expr: synod_tls_reload_failing > 0
        for: 1m
        annotations:
          summary: "{{ $labels.node }} rejects its new TLS files; see `synod status`"
      - alert: SagaParked
        expr: max by (type) (synod_sagas{state="parked"}) > 0
        for: 1m
        annotations:
          summary: "sagas of type {{ $labels.type }} are parked; see `synod saga list`"
      - alert: SagaStuck
        expr: max by (type) (synod_sagas_stuck - ignoring (state) synod_sagas{state="parked"}) > 0
        for: 15m
        annotations:
          summary: "sagas of type {{ $labels.type }} make no progress; see `synod saga list`"
      - alert: QueueBacklogOld
        expr: max by (queue) (synod_app_queue_oldest_age_seconds) > 3600
        for: 5m
        annotations:
          summary: "steps have waited in queue {{ $labels.queue }} for over an hour; see `synod saga queues`"
      - alert: IdempotencyKeysNearLimit
        expr: max by (group) (synod_app_idempotency_keys / synod_app_idempotency_max_keys) > 0.8
        for: 5m
        annotations:
          summary: "{{ $labels.group }} is above 80% of its key limit; raise idempotency.maxKeys"
      - alert: IdempotencyKeysRejected
        expr: increase(synod_app_idempotency_rejections_total[5m]) > 0
        annotations:
          summary: "{{ $labels.node }} rejects new sagas and once calls; raise idempotency.maxKeys"
      # These aggregate over nodes, so a change of leader neither raises nor resets them.
      - alert: BackupFailing
        expr: max by (job) (max_over_time(synod_backup_failing[2m])) > 0
        for: 5m
        annotations:
          summary: "scheduled backups are failing; see `synod status`"
      - alert: BackupStale
        expr: >
          time() - max by (job) (synod_backup_last_success_timestamp_seconds)
          > 1.5 * max by (job) (synod_backup_interval_seconds > 0) + 60
        for: 15m
        annotations:
          summary: "no recent full backup exists; see `synod status`"
      - alert: RestorePointStale
        expr: >
          time() - max by (job) (synod_backup_restore_point_timestamp_seconds)
          > 3 * max by (job) (synod_backup_restore_point_interval_seconds > 0) + 60
        for: 5m
        annotations:
          summary: "no recent restore point exists; see `synod status`"
