# Alert rules for Synod. docs/reference/metrics.md describes each metric and its remedy.
# The health status uses the same conditions and thresholds (cluster/src/node/status/health-rules.ts).
#
# Load this file once, for any number of clusters. Nodes belong to the same cluster if they have the same `cluster`,
# `namespace` and `job` labels, and report the same cluster ID.
groups:
  - name: synod
    rules:
      # One series per target, through which the alerts that compare nodes get `cluster_id`. While a node reports no ID,
      # as while it starts, the IDs of its possible peers are ignored, so that its cluster is not split.
      - record: synod:target:info
        expr: |
          topk by (cluster, namespace, job, instance) (1, group by (cluster, namespace, job, instance, cluster_id) (synod_cluster_info))
          unless on (cluster, namespace, job) (synod_group_leader unless on (cluster, namespace, job, instance) synod_cluster_info)
          or on (cluster, namespace, job, instance) group by (cluster, namespace, job, instance) ({__name__=~"synod_.+", le=""})
          or on (cluster, namespace, job, instance) group by (cluster, namespace, job, instance) (up{job=~"synod.*", job!~".*dashboard.*"})
      - alert: ConsistencyCheckFailed
        expr: synod_consistency_check_failed > 0
        labels:
          severity: critical
          # The target's `cluster` label, or else the name that its node last reported.
          cluster: &cluster >-
            {{- with $labels.cluster }}{{ . }}{{ else }}
            {{- $match := printf "job=%q, instance=%q" $labels.job $labels.instance }}
            {{- with $labels.cluster_id }}{{ $match = printf "cluster_id=%q" . }}{{ end }}
            {{- with printf "last_over_time(synod_cluster_info{%s}[1d])" $match | query }}
            {{- . | first | label "cluster_name" }}{{ end }}{{ end }}
        annotations:
          summary: "the consistency check failed ({{ $labels.check }}); run `synod verify`"
      - alert: ReplicasDiffer
        expr: |
          max by (cluster, namespace, job, cluster_id) (
            synod_replica_mismatch
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "replicas differ; see `synod status` before you delete or replace any"
      - alert: MembersUnlisted
        expr: |
          max by (cluster, namespace, job, cluster_id) (
            synod_unlisted_members
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "the founding member can create a second cluster after a disk loss; see `synod status`"
      - alert: NodeDown
        expr: up{job=~"synod.*", job!~".*dashboard.*"} == 0
        for: 30s
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} is unreachable; fault tolerance is reduced"
      - alert: NodeNotReady
        expr: synod_starting > 0
        for: 5m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} is not ready; see `synod status`"
      # Fires for a day after the targets of one cluster disappear, and permanently if no cluster has any.
      - alert: NoNodesDiscovered
        expr: |
          group by (cluster, namespace, job) (last_over_time(up{job=~"synod.*", job!~".*dashboard.*", cluster!=""}[1d]))
          unless on (cluster, namespace, job) up
          or group by (namespace, job) (last_over_time(up{job=~"synod.*", job!~".*dashboard.*", cluster=""}[1d]))
          unless on (namespace, job) up
          or on () absent(up{job=~"synod.*", job!~".*dashboard.*"})
        for: 1m
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "Prometheus has no nodes to scrape; check its service discovery"
      - alert: PeerUnreachable
        expr: |
          (synod_link_up == 0)
          * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          and on (cluster, namespace, job, cluster_id, peer) label_replace(
            (up{job=~"synod.*", job!~".*dashboard.*"} == 1)
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info,
            "peer", "$1", "node", "(.*)"
          )
        for: 30s
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} cannot reach {{ $labels.peer }}; check the network"
      - alert: GroupWithoutLeader
        expr: |
          max by (cluster, namespace, job, cluster_id, group) (
            synod_group_leader
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) == 0
        for: 10s
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "{{ $labels.group }} has no leader, so its keys are unavailable"
      - alert: LeadersChangeOften
        expr: |
          max by (cluster, namespace, job, cluster_id, group) (
            (synod_group_leader_changes_total - synod_group_leader_changes_total offset 1m)
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 2
        for: 5m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ $labels.group }} has frequent leader changes; see `synod events`"
      - alert: TransactionInDoubt
        expr: synod_transactions_longest_doubt_seconds > 1
        for: 5s
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "a transaction in {{ $labels.group }} is in doubt and holds its locks"
      - alert: RequestsFailing
        expr: synod_requests_failing > 0
        for: 1m
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "requests to {{ or $labels.node $labels.instance }} fail or are delayed; see `synod status`"
      - alert: Overloaded
        expr: rate(synod_admission_refused_total[1m]) > 0
        for: 1m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} is overloaded and is rejecting requests"
      - alert: NoRoom
        expr: synod_full > 0
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} rejects new data: a node is low on memory or disk"
      - alert: PausedForDisk
        expr: synod_background_paused{resource="disk"} > 0
        for: 5s
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "background work on {{ or $labels.node $labels.instance }} is paused for lack of disk space"
      - alert: PausedForMemory
        expr: synod_background_paused{resource="heap"} > 0
        for: 5m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "background work on {{ or $labels.node $labels.instance }} is waiting for memory"
      - alert: NodeSlow
        expr: |
          (synod_queue_delay_seconds > 0.05)
          * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          >= on (cluster, namespace, job, cluster_id) group_left ()
          3 * min by (cluster, namespace, job, cluster_id) (
            synod_queue_delay_seconds
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          )
          or (synod_delay_seconds{cause="disk"} > 0.045 or synod_delay_seconds{cause="event loop"} > 0.81)
          * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          >= on (cluster, namespace, job, cluster_id, cause) group_left ()
          3 * min by (cluster, namespace, job, cluster_id, cause) (
            synod_delay_seconds
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          )
        for: 1m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} has a high {{ or $labels.cause `queueing` }} delay; see `synod status`"
      - alert: ReplicaLagging
        expr: synod_group_lag_seconds > 2
        for: 1m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} is lagging in {{ $labels.group }}"
      - alert: SlowDisk
        expr: histogram_quantile(0.99, rate(synod_commit_duration_seconds_bucket[1m])) > 0.1
        for: 5m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "p99 disk commit latency on {{ or $labels.node $labels.instance }} is above 100 ms"
      - alert: DiskStalled
        expr: synod_commit_age_seconds > 5
        for: 15s
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "a disk commit on {{ or $labels.node $labels.instance }} has been running for over 5 s"
      - alert: ActorFailed
        expr: increase(synod_actor_failures_total[5m]) > 0
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "an actor on {{ or $labels.node $labels.instance }} failed because of a bug; the log has the details"
      - alert: ClockOff
        expr: abs(synod_link_clock_offset_seconds) > 1
        for: 1m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "the clocks of {{ or $labels.node $labels.instance }} and {{ $labels.peer }} differ by over 1 s; check NTP"
      - alert: CertificateExpiring
        expr: synod_tls_certificate_expiring > 0
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "the TLS certificate of {{ or $labels.node $labels.instance }} expires soon or has expired; renew it"
      - alert: CertificateReloadFailing
        expr: synod_tls_reload_failing > 0
        for: 1m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} rejects its new TLS files; see `synod status`"
      - alert: TokenExpiring
        expr: |
          max by (cluster, namespace, job, cluster_id, token) (
            synod_token_expiring
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        for: 5m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "the token {{ $labels.token }} expires soon or has expired; replace it, and revoke it"
      - alert: TokensDisabled
        expr: |
          max by (cluster, namespace, job, cluster_id) (
            synod_tokens_disabled
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        for: 15m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "restored tokens are disabled; see `synod token list`"
      - alert: InactiveTokenUsed
        expr: increase(synod_auth_rejections_total{reason=~"expired|disabled"}[5m]) > 0
        for: 1m
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} rejects a client whose token is {{ $labels.reason }}; see `synod token list`"
      - alert: AccessDeniedOften
        expr: increase(synod_auth_rejections_total{reason!~"expired|disabled"}[5m]) > 10
        for: 15m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} keeps denying access ({{ $labels.reason }}); see its audit log"
      - alert: FeedBehind
        expr: |
          max by (cluster, namespace, job, cluster_id, feed) (
            synod_app_feed_lag_seconds
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 120
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "feed {{ $labels.feed }} is behind; see `synod app feed list`"
      - alert: FeedNeedsReload
        expr: |
          max by (cluster, namespace, job, cluster_id, feed) (
            synod_app_feed_needs_reload
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "the cluster was restored; run `synod app feed reload {{ $labels.feed }}`"
      - alert: WorkerMissing
        expr: |
          max by (cluster, namespace, job, cluster_id, type) (
            synod_app_unserved_work
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        for: 30s
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "due work of type {{ $labels.type }} has no worker; see `synod queue workers`"
      - alert: MessageStuck
        expr: |
          max by (cluster, namespace, job, cluster_id, type) (
            synod_app_message_age_seconds
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 60
        for: 30s
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "messages of type {{ $labels.type }} are not delivered; fix the receiver, or use `synod app drop-message`"
      - alert: SagaParked
        expr: |
          max by (cluster, namespace, job, cluster_id, type) (
            synod_sagas{state="parked"}
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        for: 1m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "runs of type {{ $labels.type }} are parked; see `synod saga list`"
      - alert: SagaFailed
        expr: |
          max by (cluster, namespace, job, cluster_id, type) (
            synod_sagas_recently_failed
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "runs of type {{ $labels.type }} have failed; fix the cause, then use `synod saga restart`"
      - alert: SagaStuck
        expr: |
          max by (cluster, namespace, job, cluster_id, type) (
            (synod_sagas_stuck - ignoring (state) synod_sagas{state="parked"})
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        for: 15m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "runs of type {{ $labels.type }} make no progress; see `synod saga list`"
      - alert: QueueBacklogOld
        expr: |
          max by (cluster, namespace, job, cluster_id, queue) (
            synod_app_queue_oldest_age_seconds
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 3600
        for: 5m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "steps have waited in queue {{ $labels.queue }} for over an hour; see `synod queue list`"
      - alert: ScheduleStalled
        expr: |
          max by (cluster, namespace, job, cluster_id, type) (
            synod_app_schedule_delay_seconds{cause!="unfinished_run"}
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 60
        for: 1m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "a schedule of type {{ $labels.type }} starts no runs; see `synod saga list`"
      - alert: ConstraintMissing
        expr: |
          max by (cluster, namespace, job, cluster_id, type) (
            synod_app_constraints_missing
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "members cannot write {{ $labels.type }}, because their code lacks a unique constraint; see `synod app constraints`"
      - alert: IdempotencyKeysNearLimit
        expr: |
          max by (cluster, namespace, job, cluster_id, group) (
            synod_app_idempotency_keys / synod_app_idempotency_max_keys
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0.8
        for: 5m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "{{ $labels.group }} is above 80% of its key limit; raise idempotency.maxKeys"
      - alert: IdempotencyKeysRejected
        expr: increase(synod_app_idempotency_rejections_total[5m]) > 0
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "{{ or $labels.node $labels.instance }} rejects new runs and once calls; raise idempotency.maxKeys"
      # These aggregate over nodes, so a change of leader neither raises nor resets them.
      - alert: BackupFailing
        expr: |
          max by (cluster, namespace, job, cluster_id) (
            max_over_time(synod_backup_failing[2m])
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 0
        for: 5m
        labels: { severity: warning, cluster: *cluster }
        annotations:
          summary: "scheduled backups are failing; see `synod status`"
      - alert: BackupStale
        expr: |
          time() - max by (cluster, namespace, job, cluster_id) (
            synod_backup_last_success_timestamp_seconds
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 1.5 * max by (cluster, namespace, job, cluster_id) (
            (synod_backup_interval_seconds > 0)
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) + 60
        for: 15m
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "no recent full backup exists; see `synod status`"
      - alert: RestorePointStale
        expr: |
          time() - max by (cluster, namespace, job, cluster_id) (
            synod_backup_restore_point_timestamp_seconds
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) > 3 * max by (cluster, namespace, job, cluster_id) (
            (synod_backup_restore_point_interval_seconds > 0)
            * on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info
          ) + 60
        for: 5m
        labels: { severity: critical, cluster: *cluster }
        annotations:
          summary: "no recent restore point exists; see `synod status`"
