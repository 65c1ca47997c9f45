# promtool test rules alerts-test.yml: each alarm is raised by what it is for, and by nothing else.
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - interval: 15s
    input_series:
      - { series: 'up{job="quorate", instance="n1"}', values: '1x20' }
      - { series: 'up{job="quorate", instance="n2"}', values: '1 1 0x20' }
      - { series: 'raft_leader_known{group="strong", instance="n1"}', values: '1x20' }
      - { series: 'raft_leader_known{group="strong", instance="n2"}', values: '0x20' }
      - { series: 'raft_leader_known{group="cluster", instance="n1"}', values: '0x20' }
      - { series: 'raft_leader_known{group="cluster", instance="n2"}', values: '0x20' }
      - { series: 'raft_applier_stopped{group="strong", instance="n1"}', values: '0x20' }
      - { series: 'raft_applier_stopped{group="strong", instance="n2"}', values: '1x20' }
    alert_rule_test:
      - eval_time: 4m
        alertname: QuorateNodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: quorate, instance: n2 }
            exp_annotations: { summary: n2 does not answer }
      - eval_time: 4m
        alertname: QuorateNoLeader
        exp_alerts:
          - exp_labels: { severity: page, group: cluster }
            exp_annotations: { summary: "no node knows a leader of group cluster: it refuses reads and writes" }
      - eval_time: 4m
        alertname: QuorateReplicaStopped
        exp_alerts:
          - exp_labels: { severity: page, group: strong, instance: n2 }
            exp_annotations: { summary: n2 applies nothing more in group strong }
  - interval: 1m
    input_series:
      - { series: 'up{job="kubernetes-pods", instance="10.0.0.1"}', values: '1x30' }
      - { series: 'up{job="kubernetes-pods", instance="10.0.0.2"}', values: '1x10 0x20' }
      - { series: 'up{job="kubernetes-pods", instance="10.0.0.3"}', values: '1x10 stale' }
      - { series: 'up{job="kubernetes-pods", instance="10.0.0.9"}', values: '0x30' }
      - { series: 'transport_floods_total{job="kubernetes-pods", instance="10.0.0.1"}', values: '0x30' }
      - { series: 'transport_floods_total{job="kubernetes-pods", instance="10.0.0.2"}', values: '0x10 stale' }
      - { series: 'transport_floods_total{job="kubernetes-pods", instance="10.0.0.3"}', values: '0x10 stale' }
    alert_rule_test:
      - eval_time: 10m
        alertname: QuorateNodeMissing
        exp_alerts: []
      - eval_time: 20m
        alertname: QuorateNodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: kubernetes-pods, instance: 10.0.0.2 }
            exp_annotations: { summary: 10.0.0.2 does not answer }
      - eval_time: 20m
        alertname: QuorateNodeMissing
        exp_alerts:
          - exp_labels: { severity: page, job: kubernetes-pods }
            exp_annotations: { summary: "only 1 nodes of kubernetes-pods report, fewer than within the last hour" }
  - interval: 1m
    input_series:
      - { series: 'raft_commit_index{group="strong", instance="n1"}', values: '200000x30' }
      - { series: 'raft_commit_index{group="strong", instance="n2"}', values: '10x30' }
      - { series: 'raft_applied_index{group="strong", instance="n1"}', values: '199990x30' }
      - { series: 'raft_applied_index{group="strong", instance="n2"}', values: '10x30' }
      - { series: 'wal_sync_nanos_bucket{instance="n1", le="1048575"}', values: '0+100x30' }
      - { series: 'wal_sync_nanos_bucket{instance="n1", le="268435455"}', values: '0+100x30' }
      - { series: 'wal_sync_nanos_bucket{instance="n1", le="+Inf"}', values: '0+100x30' }
      - { series: 'wal_sync_nanos_bucket{instance="n2", le="1048575"}', values: '0x30' }
      - { series: 'wal_sync_nanos_bucket{instance="n2", le="268435455"}', values: '0+100x30' }
      - { series: 'wal_sync_nanos_bucket{instance="n2", le="+Inf"}', values: '0+100x30' }
      - { series: 'raft_disk_full{instance="n1"}', values: '0x30' }
      - { series: 'raft_disk_full{instance="n2"}', values: '1x30' }
      - { series: 'callbacks_blocked{instance="n1"}', values: '0 1 0 0 1 0x25' }
      - { series: 'callbacks_blocked{instance="n2"}', values: '1x30' }
      - { series: 'event_loop_stalls_total{instance="n1"}', values: '0x30' }
      - { series: 'event_loop_stalls_total{instance="n2"}', values: '0+2x30' }
      - { series: 'transport_connections_closed_total{instance="n1", reason="closed_by_peer"}', values: '0+9x30' }
      - { series: 'transport_connections_closed_total{instance="n2", reason="tls_failed"}', values: '0+9x30' }
    alert_rule_test:
      - eval_time: 25m
        alertname: QuorateReplicaBehind
        exp_alerts:
          - exp_labels: { severity: ticket, group: strong, instance: n2 }
            exp_annotations: { summary: n2 does not catch up in group strong }
      - eval_time: 25m
        alertname: QuorateDiskFull
        exp_alerts:
          - exp_labels: { severity: page, instance: n2 }
            exp_annotations: { summary: the disk of n2 is full }
      - eval_time: 25m
        alertname: QuorateSlowDisk
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n2 }
            exp_annotations: { summary: one in a hundred syncs of n2 takes over 100 ms }
      - eval_time: 25m
        alertname: QuorateCallbacksBlocked
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n2 }
            exp_annotations: { summary: a callback of the application on n2 does not return }
      - eval_time: 25m
        alertname: QuorateBusyLoop
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n2 }
            exp_annotations: { summary: "an event loop of n2 was busy for seconds: too little processor, or heap" }
      - eval_time: 25m
        alertname: QuorateDamagedConnections
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n2 }
            exp_annotations: { summary: n2 refuses connections of its peers }
  - interval: 5m
    input_series:
      - { series: 'quorum_hints{instance="n1"}', values: '0 5 5 0x30' }
      - { series: 'quorum_hints{instance="n2"}', values: '5x30' }
      - { series: 'repair_failures_total{instance="n1", service="quorum-repair"}', values: '0x30' }
      - { series: 'repair_failures_total{instance="n2", service="quorum-repair"}', values: '0+9x30' }
    alert_rule_test:
      - eval_time: 2h
        alertname: QuorateHintsStay
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n2 }
            exp_annotations: { summary: n2 keeps writes for a replica that has been away for an hour }
      - eval_time: 2h
        alertname: QuorateRepairFails
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n2, service: quorum-repair }
            exp_annotations: { summary: n2 cannot compare its keys with others (quorum-repair) }
  - interval: 1m
    input_series:
      - { series: 'raft_silent_members{group="a", instance="n1"}', values: '1x60' }
      - { series: 'raft_silent_members{group="b", instance="n2"}', values: '0x60' }
      - { series: 'raft_member_lag{group="a", instance="n1"}', values: '200000x60' }
      - { series: 'raft_member_lag{group="b", instance="n2"}', values: '200000x60' }
      - { series: 'transport_certificate_expiry_seconds{instance="n1"}', values: '86400x60' }
      - { series: 'transport_certificate_expiry_seconds{instance="n2"}', values: '8640000x60' }
      - { series: 'topic_group_lag{topic="orders", group="growing", instance="n1"}', values: '2000+100x60' }
      - { series: 'topic_group_lag{topic="orders", group="shrinking", instance="n1"}', values: '9000-100x60' }
      - { series: 'daily_job_runs_total{result="failed", instance="n1"}', values: '0x30 1x30' }
      - { series: 'daily_job_runs_total{result="completed", instance="n2"}', values: '0x30 1x30' }
    alert_rule_test:
      - eval_time: 50m
        alertname: QuorateMemberSilent
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n1 }
            exp_annotations: { summary: a member does not answer the leader on n1 }
      - eval_time: 50m
        alertname: QuorateMemberLags
        exp_alerts:
          - exp_labels: { severity: ticket, group: b, instance: n2 }
            exp_annotations: { summary: a member of group b lacks many entries }
      - eval_time: 50m
        alertname: QuorateCertificateExpires
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n1 }
            exp_annotations: { summary: the certificate of n1 expires within 14 days }
      - eval_time: 50m
        alertname: QuorateConsumerLags
        exp_alerts:
          - exp_labels: { severity: ticket, topic: orders, group: growing }
            exp_annotations: { summary: group growing falls behind in topic orders }
      - eval_time: 50m
        alertname: QuorateDailyJobFailed
        exp_alerts:
          - exp_labels: { severity: ticket, result: failed, instance: n1 }
            exp_annotations: { summary: a daily job has failed on n1 }
  - interval: 1m
    input_series:
      - { series: 'model_failing{model="bad"}', values: '1x30' }
      - { series: 'model_failing{model="good"}', values: '0x30' }
      - { series: 'inference_requests_total{model="bad", status="200"}', values: '0+1000x30' }
      - { series: 'inference_requests_total{model="bad", status="500"}', values: '0+50x30' }
      - { series: 'inference_latency_nanos_count{model="bad"}', values: '0+1000x30' }
      - { series: 'inference_slow_requests_total{model="bad", over="100ms"}', values: '0+50x30' }
      - { series: 'inference_requests_total{model="good", status="200"}', values: '0+1000x30' }
      - { series: 'inference_requests_total{model="good", status="500"}', values: '0+5x30' }
      - { series: 'inference_latency_nanos_count{model="good"}', values: '0+1000x30' }
      - { series: 'inference_slow_requests_total{model="good", over="100ms"}', values: '0+5x30' }
      - { series: 'inference_requests_total{model="good", status="400"}', values: '0+100x30' }
      - { series: 'model_versions_missing{instance="n1"}', values: '1x30' }
      - { series: 'model_rollbacks_total{model="bad"}', values: '_x20 1x10' }
      - { series: 'model_rollbacks_total{model="good"}', values: '3x30' }
      - { series: 'transport_floods_total{job="replicas", instance="gone"}', values: '0x10 stale' }
      - { series: 'model_versions_missing{job="replicas", instance="gone"}', values: '0x10 stale' }
      - { series: 'transport_floods_total{job="members", instance="gone"}', values: '0x10 stale' }
      - { series: 'model_versions_missing{job="members", instance="gone"}', values: '0x10 stale' }
      - { series: 'raft_leader_known{job="members", instance="gone"}', values: '0x10 stale' }
    alert_rule_test:
      - eval_time: 25m
        alertname: QuorateModelFailing
        exp_alerts:
          - exp_labels: { severity: page, model: bad }
            exp_annotations: { summary: "callers of model bad see failures" }
      - eval_time: 25m
        alertname: QuorateModelErrors
        exp_alerts:
          - exp_labels: { severity: page, model: bad }
            exp_annotations: { summary: "over 1 % of the requests to model bad fail" }
      - eval_time: 25m
        alertname: QuorateModelSlow
        exp_alerts:
          - exp_labels: { severity: ticket, model: bad }
            exp_annotations: { summary: "over 1 % of the answers of model bad take over 100 ms" }
      - eval_time: 25m
        alertname: QuorateModelNotLoaded
        exp_alerts:
          - exp_labels: { severity: ticket, instance: n1 }
            exp_annotations: { summary: "n1 cannot load a version that has users" }
      - eval_time: 25m
        alertname: QuorateModelRolledBack
        exp_alerts:
          - exp_labels: { severity: ticket, model: bad }
            exp_annotations: { summary: "a version of model bad was rolled back" }
      - eval_time: 25m
        alertname: QuorateNodeMissing
        exp_alerts:
          - exp_labels: { severity: page, job: members }
            exp_annotations: { summary: "only 0 nodes of members report, fewer than within the last hour" }
  - interval: 1m
    input_series:
      - { series: 'store_calls_total{kind="quorum", store="bad"}', values: '0+1000x30' }
      - { series: 'store_calls_total{kind="quorum", store="good"}', values: '0+1000x30' }
      - { series: 'store_call_failures_total{kind="quorum", store="bad"}', values: '0+20x30' }
      - { series: 'store_call_failures_total{kind="quorum", store="good"}', values: '0+5x30' }
      - { series: 'store_call_latency_nanos_bucket{kind="quorum", store="bad", le="67108863"}', values: '0+900x30' }
      - { series: 'store_call_latency_nanos_bucket{kind="quorum", store="bad", le="268435455"}', values: '0+1000x30' }
      - { series: 'store_call_latency_nanos_bucket{kind="quorum", store="bad", le="+Inf"}', values: '0+1000x30' }
      - { series: 'store_call_latency_nanos_bucket{kind="quorum", store="good", le="67108863"}', values: '0+1000x30' }
      - { series: 'store_call_latency_nanos_bucket{kind="quorum", store="good", le="268435455"}', values: '0+1000x30' }
      - { series: 'store_call_latency_nanos_bucket{kind="quorum", store="good", le="+Inf"}', values: '0+1000x30' }
      - { series: 'resilience_guard_timed_total{name="bad"}', values: '0+1000x30' }
      - { series: 'resilience_guard_timed_slow_total{name="bad", over="1000ms"}', values: '0+20x30' }
      - { series: 'resilience_guard_timed_total{name="good"}', values: '0+1000x30' }
      - { series: 'resilience_guard_timed_slow_total{name="good", over="1000ms"}', values: '0+5x30' }
      - { series: 'resilience_breaker_state{name="bad", instance="n1"}', values: '1x30' }
      - { series: 'resilience_breaker_state{name="good", instance="n1"}', values: '0x30' }
      - { series: 'resilience_breaker_state{name="forced", instance="n1"}', values: '4x30' }
      - { series: 'resilience_balancer_availability{name="bad", instance="n1"}', values: '0.3x30' }
      - { series: 'resilience_balancer_availability{name="good", instance="n1"}', values: '0.7x30' }
    alert_rule_test:
      - eval_time: 25m
        alertname: QuorateStoreErrors
        exp_alerts:
          - exp_labels: { severity: page, kind: quorum, store: bad }
            exp_annotations: { summary: "over 1 % of the calls to quorum bad fail" }
      - eval_time: 25m
        alertname: QuorateStoreSlow
        exp_alerts:
          - exp_labels: { severity: ticket, kind: quorum, store: bad }
            exp_annotations: { summary: "over 1 % of the calls to quorum bad take over 100 ms" }
      - eval_time: 25m
        alertname: QuorateGuardSlow
        exp_alerts:
          - exp_labels: { severity: ticket, name: bad }
            exp_annotations: { summary: "over 1 % of the calls of guard bad take over a second" }
      - eval_time: 25m
        alertname: QuorateBreakerOpen
        exp_alerts:
          - exp_labels: { severity: page, name: bad, instance: n1 }
            exp_annotations: { summary: "breaker bad on n1 refuses calls" }
      - eval_time: 25m
        alertname: QuorateFewReplicas
        exp_alerts:
          - exp_labels: { severity: page, name: bad, instance: n1 }
            exp_annotations: { summary: "balancer bad on n1 has lost over half of its capacity" }
