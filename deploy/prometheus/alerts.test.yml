# Tests of the alert rules: promtool test rules deploy/prometheus/alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 5s
tests:
  - name: n1 led orders.0 and dies after 10 s; n2 leads after another 5 s
    interval: 5s
    input_series:
      - { series: 'up{job="synod", node="n1"}', values: "1x2 0x20" }
      - { series: 'synod_group_leader{group="orders.0", node="n1"}', values: "1x2 stale" }
      - { series: 'synod_group_leader{group="orders.0", node="n2"}', values: "0x3 1x20" }
      - { series: 'synod_group_leader{group="orders.0", node="n3"}', values: "0x24" }
    alert_rule_test:
      - { alertname: GroupWithoutLeader, eval_time: 30s }
      - { alertname: NodeDown, eval_time: 40s }
      - alertname: NodeDown
        eval_time: 50s
        exp_alerts:
          - exp_labels: { severity: warning, job: synod, node: n1 }
            exp_annotations: { summary: "n1 is unreachable; fault tolerance is reduced" }
      - { alertname: LeadersChangeOften, eval_time: 100s }

  - name: n1 is alone, so it steps down after 10 s
    interval: 5s
    input_series:
      - { series: 'synod_group_leader{group="kv.0", node="n1"}', values: "1x2 0x20" }
    alert_rule_test:
      - { alertname: GroupWithoutLeader, eval_time: 20s }
      - alertname: GroupWithoutLeader
        eval_time: 25s
        exp_alerts:
          - exp_labels: { severity: critical, group: kv.0 }
            exp_annotations: { summary: "kv.0 has no leader, so its keys are unavailable" }

  - name: transactions are in doubt for a moment, then one of them for long
    interval: 5s
    input_series:
      - {
          series: 'synod_transactions_longest_doubt_seconds{group="stock.0", node="n3"}',
          values: "0.01 0.2 0.02 4 9",
        }
    alert_rule_test:
      - { alertname: TransactionInDoubt, eval_time: 15s }
      - alertname: TransactionInDoubt
        eval_time: 20s
        exp_alerts:
          - exp_labels: { severity: warning, group: stock.0, node: n3 }
            exp_annotations:
              summary: a transaction in stock.0 is in doubt and holds its locks

  - name: a node is flooded for two minutes, and slow to commit for long
    interval: 15s
    input_series:
      - { series: 'synod_admission_refused_total{node="n1"}', values: "0x4 100+100x8 900x20" }
      - { series: 'synod_commit_duration_seconds_bucket{node="n1", le="0.1"}', values: "0+90x60" }
      - { series: 'synod_commit_duration_seconds_bucket{node="n1", le="0.25"}', values: "0+100x60" }
      - { series: 'synod_commit_duration_seconds_bucket{node="n1", le="+Inf"}', values: "0+100x60" }
    alert_rule_test:
      - { alertname: Overloaded, eval_time: 1m }
      - alertname: Overloaded
        eval_time: 150s
        exp_alerts:
          - exp_labels: { severity: warning, node: n1 }
            exp_annotations: { summary: "n1 is overloaded and is rejecting requests" }
      - { alertname: Overloaded, eval_time: 6m }
      - { alertname: SlowDisk, eval_time: 3m }
      - alertname: SlowDisk
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, node: n1 }
            exp_annotations: { summary: "p99 disk commit latency on n1 is above 100 ms" }

  - name: the disk of n1 stalls for three minutes, while n2 blocks its event loop
    interval: 15s
    input_series:
      - { series: 'synod_commit_age_seconds{node="n1"}', values: "0x7 15+15x11 0x10" }
      - { series: 'synod_commit_age_seconds{node="n2"}', values: "0x9 6 0x20" }
      - { series: 'synod_delay_seconds{node="n1", cause="disk"}', values: "0.1x7 15+15x11 0.1x10" }
      - { series: 'synod_delay_seconds{node="n2", cause="disk"}', values: "0.06x30" }
      - { series: 'synod_delay_seconds{node="n1", cause="event loop"}', values: "0.5x30" }
      - { series: 'synod_delay_seconds{node="n2", cause="event loop"}', values: "0x7 2x11 0x10" }
      - { series: 'synod_delay_seconds{node="n3", cause="event loop"}', values: "0x30" }
    alert_rule_test:
      - { alertname: NodeSlow, eval_time: 105s }
      - alertname: DiskStalled
        eval_time: 165s
        exp_alerts:
          - exp_labels: { severity: critical, node: n1 }
            exp_annotations: { summary: "a disk commit on n1 has been running for over 5 s" }
      - alertname: NodeSlow
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, node: n1, cause: disk }
            exp_annotations: { summary: "n1 has a high disk delay; see `synod status`" }
          - exp_labels: { severity: warning, node: n2, cause: event loop }
            exp_annotations: { summary: "n2 has a high event loop delay; see `synod status`" }
      - { alertname: DiskStalled, eval_time: 6m }
      - { alertname: NodeSlow, eval_time: 6m }

  - name: the worker of mail is gone for two minutes, and that of reports restarts
    interval: 5s
    input_series:
      - { series: 'synod_app_unserved_work{group="app.0", type="mail"}', values: "3x24 stale" }
      - { series: 'synod_app_unserved_work{group="app.1", type="mail"}', values: "1x24 stale" }
      - { series: 'synod_app_unserved_work{group="app.0", type="reports"}', values: "_x4 1x4 stale" }
    alert_rule_test:
      - { alertname: WorkerMissing, eval_time: 25s }
      - alertname: WorkerMissing
        eval_time: 55s
        exp_alerts:
          - exp_labels: { severity: warning, type: mail }
            exp_annotations:
              summary: due work of type mail has no worker; see `synod queue workers`
      - { alertname: WorkerMissing, eval_time: 130s }

  - name: a mail fails, and is restarted after ten minutes
    interval: 1m
    input_series:
      - { series: 'synod_sagas_recently_failed{type="mails"}', values: "_x2 1x10 stale" }
    alert_rule_test:
      - { alertname: SagaFailed, eval_time: 1m }
      - alertname: SagaFailed
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, type: mails }
            exp_annotations:
              summary: runs of type mails have failed; fix the cause, then use `synod saga restart`
      - { alertname: SagaFailed, eval_time: 15m }

  - name: orders are parked, payouts stall, and the keys of a group reach their limit
    interval: 1m
    input_series:
      - { series: 'synod_sagas{type="orders", state="parked"}', values: "0x4 2x30" }
      - { series: 'synod_sagas_stuck{type="orders"}', values: "0x4 2x30" }
      - { series: 'synod_sagas{type="payouts", state="parked"}', values: "0x35" }
      - { series: 'synod_sagas_stuck{type="payouts"}', values: "1x35" }
      - { series: 'synod_app_idempotency_keys{group="app.0"}', values: "70x9 100x25" }
      - { series: 'synod_app_idempotency_max_keys{group="app.0"}', values: "100x35" }
      - { series: 'synod_app_idempotency_rejections_total{node="n1"}', values: "0x9 1+1x25" }
    alert_rule_test:
      - { alertname: SagaParked, eval_time: 5m }
      - alertname: SagaParked
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, type: orders }
            exp_annotations:
              summary: runs of type orders are parked; see `synod saga list`
      - { alertname: SagaStuck, eval_time: 5m }
      - alertname: SagaStuck
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, type: payouts }
            exp_annotations:
              summary: runs of type payouts make no progress; see `synod saga list`
      - { alertname: IdempotencyKeysNearLimit, eval_time: 5m }
      - alertname: IdempotencyKeysNearLimit
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, group: app.0 }
            exp_annotations:
              summary: app.0 is above 80% of its key limit; raise idempotency.maxKeys
      - { alertname: IdempotencyKeysRejected, eval_time: 5m }
      - alertname: IdempotencyKeysRejected
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: critical, node: n1 }
            exp_annotations:
              summary: n1 rejects new runs and once calls; raise idempotency.maxKeys
  - name: the mail queue stalls in one group, and reports have a constant delay
    interval: 1m
    input_series:
      - { series: 'synod_app_queue_oldest_age_seconds{group="app.0", queue="mail"}', values: "0+60x70" }
      - { series: 'synod_app_queue_oldest_age_seconds{group="app.1", queue="mail"}', values: "0x70" }
      - { series: 'synod_app_queue_oldest_age_seconds{group="app.0", queue="reports"}', values: "600x70" }
    alert_rule_test:
      - { alertname: QueueBacklogOld, eval_time: 64m }
      - alertname: QueueBacklogOld
        eval_time: 68m
        exp_alerts:
          - exp_labels: { severity: warning, queue: mail }
            exp_annotations:
              summary: steps have waited in queue mail for over an hour; see `synod queue list`
  - name: a failing run blocks the schedule of reports, and a long run that of exports
    interval: 1m
    input_series:
      - {
          series: 'synod_app_schedule_delay_seconds{cause="failing_run", group="app.0", type="reports"}',
          values: "0+60x10",
        }
      - {
          series: 'synod_app_schedule_delay_seconds{cause="unfinished_run", group="app.0", type="exports"}',
          values: "0+60x10",
        }
    alert_rule_test:
      - { alertname: ScheduleStalled, eval_time: 2m }
      - alertname: ScheduleStalled
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, type: reports }
            exp_annotations:
              summary: a schedule of type reports starts no runs; see `synod saga list`
  - name: a release lacks a unique function of users
    interval: 1m
    input_series:
      - { series: 'synod_app_constraints_missing{type="users"}', values: "0 0 1x10" }
    alert_rule_test:
      - { alertname: ConstraintMissing, eval_time: 1m }
      - alertname: ConstraintMissing
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, type: users }
            exp_annotations:
              summary: members cannot write users, because their code lacks a unique constraint; see `synod app constraints`
  - name: backups move to another node after 10 minutes, and stop after 50
    interval: 1m
    input_series:
      - series: 'synod_backup_interval_seconds{job="synod", node="n1"}'
        values: "600x90"
      - series: 'synod_backup_restore_point_interval_seconds{job="synod", node="n1"}'
        values: "10x90"
      - series: 'synod_backup_last_success_timestamp_seconds{job="synod", node="n1"}'
        values: "0+60x10 600x79"
      - series: 'synod_backup_last_success_timestamp_seconds{job="synod", node="n2"}'
        values: "0x9 600+60x40 3000x39"
      - series: 'synod_backup_restore_point_timestamp_seconds{job="synod", node="n1"}'
        values: "0+60x10 600x79"
      - series: 'synod_backup_restore_point_timestamp_seconds{job="synod", node="n2"}'
        values: "0x9 600+60x40 3000x39"
    alert_rule_test:
      - { alertname: BackupStale, eval_time: 50m }
      - { alertname: RestorePointStale, eval_time: 50m }
      - alertname: RestorePointStale
        eval_time: 60m
        exp_alerts:
          - exp_labels: { severity: critical, job: synod }
            exp_annotations:
              summary: no recent restore point exists; see `synod status`
      - { alertname: BackupStale, eval_time: 60m }
      - alertname: BackupStale
        eval_time: 85m
        exp_alerts:
          - exp_labels: { severity: critical, job: synod }
            exp_annotations:
              summary: no recent full backup exists; see `synod status`
  - name: no backup ever succeeds, on either leader
    interval: 1m
    input_series:
      - series: 'synod_backup_interval_seconds{job="synod", node="n1"}'
        values: "600x90"
      - series: 'synod_backup_restore_point_interval_seconds{job="synod", node="n1"}'
        values: "10x90"
      - series: 'synod_backup_last_success_timestamp_seconds{job="synod", node="n1"}'
        values: "0x90"
      - series: 'synod_backup_restore_point_timestamp_seconds{job="synod", node="n1"}'
        values: "0x90"
      - series: 'synod_backup_failing{job="synod", node="n1"}'
        values: "1x3 0x86"
      - series: 'synod_backup_failing{job="synod", node="n2"}'
        values: "0x4 1x85"
    alert_rule_test:
      - { alertname: BackupFailing, eval_time: 3m }
      - alertname: BackupFailing
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, job: synod }
            exp_annotations:
              summary: scheduled backups are failing; see `synod status`
      - alertname: BackupStale
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical, job: synod }
            exp_annotations:
              summary: no recent full backup exists; see `synod status`
      - alertname: RestorePointStale
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical, job: synod }
            exp_annotations:
              summary: no recent restore point exists; see `synod status`
  - name: scheduled backups are disabled
    interval: 1m
    input_series:
      - series: 'synod_backup_interval_seconds{job="synod", node="n1"}'
        values: "0x90"
      - series: 'synod_backup_restore_point_interval_seconds{job="synod", node="n1"}'
        values: "0x90"
      - series: 'synod_backup_failing{job="synod", node="n1"}'
        values: "0x90"
      - series: 'synod_backup_last_success_timestamp_seconds{job="synod", node="n1"}'
        values: "0x90"
      - series: 'synod_backup_restore_point_timestamp_seconds{job="synod", node="n1"}'
        values: "0x90"
    alert_rule_test:
      - { alertname: BackupFailing, eval_time: 60m }
      - { alertname: BackupStale, eval_time: 60m }
      - { alertname: RestorePointStale, eval_time: 60m }
  - name: n1 is slow, lagging and partitioned from n2, while n3 is down
    interval: 15s
    input_series:
      - { series: 'up{job="synod", node="n2"}', values: "1x40" }
      - { series: 'up{job="synod", node="n3"}', values: "0x40" }
      - { series: 'synod_link_up{job="synod", node="n1", peer="n2"}', values: "0x40" }
      - { series: 'synod_link_up{job="synod", node="n1", peer="n3"}', values: "0x40" }
      - { series: 'synod_queue_delay_seconds{node="n1"}', values: "0.08x40" }
      - { series: 'synod_queue_delay_seconds{node="n2"}', values: "0.001x40" }
      - { series: 'synod_queue_delay_seconds{node="n4"}', values: "0.013x40" }
      - { series: 'synod_group_lag_seconds{node="n1", group="kv.0"}', values: "0+15x40" }
      - { series: 'synod_group_leader_changes_total{node="n1", group="kv.0"}', values: "0+1x40" }
      - { series: 'synod_group_leader_changes_total{node="n1", group="kv.1"}', values: "0+1x8 8x31" }
    alert_rule_test:
      - alertname: PeerUnreachable
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, job: synod, node: n1, peer: n2 }
            exp_annotations: { summary: "n1 cannot reach n2; check the network" }
      - alertname: NodeSlow
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, node: n1 }
            exp_annotations: { summary: "n1 has a high queueing delay; see `synod status`" }
      - alertname: ReplicaLagging
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, node: n1, group: kv.0 }
            exp_annotations: { summary: "n1 is lagging in kv.0" }
      - alertname: LeadersChangeOften
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, group: kv.0 }
            exp_annotations: { summary: "kv.0 has frequent leader changes; see `synod events`" }
  - name: a token expires while it is in use, restored tokens stay disabled, and a client has a wrong token
    interval: 1m
    input_series:
      - { series: 'synod_token_expiring{node="n1", token="web"}', values: "0x4 1x25" }
      - { series: 'synod_token_expiring{node="n2", token="web"}', values: "0x4 1x25" }
      - { series: 'synod_tokens_disabled{node="n1"}', values: "2x30" }
      - { series: 'synod_auth_rejections_total{node="n1", reason="expired"}', values: "0x19 1+1x10" }
      - { series: 'synod_auth_rejections_total{node="n1", reason="invalid"}', values: "0+5x30" }
      - { series: 'synod_auth_rejections_total{node="n1", reason="missing"}', values: "0+1x30" }
    alert_rule_test:
      - { alertname: TokenExpiring, eval_time: 8m }
      - alertname: TokenExpiring
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, token: web }
            exp_annotations:
              { summary: "the token web expires soon or has expired; replace it, and revoke it" }
      - { alertname: TokensDisabled, eval_time: 8m }
      - alertname: TokensDisabled
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "restored tokens are disabled; see `synod token list`" }
      - { alertname: InactiveTokenUsed, eval_time: 8m }
      - alertname: InactiveTokenUsed
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: critical, node: n1, reason: expired }
            exp_annotations: { summary: "n1 rejects a client whose token is expired; see `synod token list`" }
      - { alertname: AccessDeniedOften, eval_time: 8m }
      - alertname: AccessDeniedOften
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, node: n1, reason: invalid }
            exp_annotations: { summary: "n1 keeps denying access (invalid); see its audit log" }
  - name: "clusters: production loses its targets, while those of staging gain a cluster label"
    interval: 1m
    input_series:
      - { series: 'up{job="synod", cluster="production", instance="a"}', values: "1x2 stale" }
      - { series: 'up{job="synod", instance="b"}', values: "1x2 stale" }
      - { series: 'up{job="synod", cluster="staging", instance="b"}', values: "_x3 1x5" }
    alert_rule_test:
      - alertname: NoNodesDiscovered
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: production, job: synod }
            exp_annotations: { summary: "Prometheus has no nodes to scrape; check its service discovery" }
  - name: "clusters: the leader reports no ID during an upgrade, and a node without labels goes down"
    interval: 1m
    input_series:
      - { series: 'synod_group_leader{job="synod", instance="a", group="kv.0"}', values: "1x5" }
      - { series: 'synod_group_leader{job="synod", instance="b", group="kv.0"}', values: "0x2 stale" }
      - series: 'synod_cluster_info{job="synod", instance="b", cluster_id="1", cluster_name="shop"}'
        values: "1x2 stale"
      - { series: 'up{job="synod", instance="b"}', values: "1x2 0x3" }
    alert_rule_test:
      - { alertname: GroupWithoutLeader, eval_time: 2m }
      - alertname: NodeDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: shop, job: synod, instance: b }
            exp_annotations: { summary: "b is unreachable; fault tolerance is reduced" }
