# Alarms for Prometheus about nodes of Quorate; ../manual/operate/nodes.md says what to do about each.
# Checked by promtool with alerts-test.yml.
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeDown
        # Any job may scrape the nodes, for example kubernetes-pods: the metric tells them from other targets.
        expr: up{job="quorate"} == 0 or (up == 0 and on (job, instance) last_over_time(transport_floods_total[1h]))
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} does not answer" }
      - alert: QuorateNodeMissing
        # On Kubernetes a missing pod is no target any more, so there is no "up" for it.
        # Model servers without a Raft log are left out, since an autoscaler removes them on purpose.
        expr: >-
          (count by (job) (transport_floods_total unless on (job, instance) (model_versions_missing unless on (job, instance) raft_leader_known))
            or 0 * count by (job) (last_over_time(transport_floods_total[1h])))
          < max_over_time(count by (job) (transport_floods_total unless on (job, instance) (model_versions_missing unless on (job, instance) raft_leader_known))[1h:1m])
        for: 3m
        labels: { severity: page }
        annotations: { summary: "only {{ $value }} nodes of {{ $labels.job }} report, fewer than within the last hour" }
      - alert: QuorateNoLeader
        expr: max by (group) (raft_leader_known) == 0
        for: 30s
        labels: { severity: page }
        annotations: { summary: "no node knows a leader of group {{ $labels.group }}: it refuses reads and writes" }
      - alert: QuorateReplicaStopped
        expr: raft_applier_stopped == 1
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} applies nothing more in group {{ $labels.group }}" }
      - alert: QuorateReplicaBehind
        expr: max by (group) (raft_commit_index) - on (group) group_right raft_applied_index > 100000
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} does not catch up in group {{ $labels.group }}" }
      - alert: QuorateDiskFull
        expr: raft_disk_full == 1
        for: 2m
        labels: { severity: page }
        annotations: { summary: "the disk of {{ $labels.instance }} is full" }
      - alert: QuorateSlowDisk
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(wal_sync_nanos_bucket[5m]))) > 1e8
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "one in a hundred syncs of {{ $labels.instance }} takes over 100 ms" }
      - alert: QuorateHintsStay
        expr: quorum_hints > 0
        for: 1h
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} keeps writes for a replica that has been away for an hour" }
      - alert: QuorateRepairFails
        expr: sum by (instance, service) (increase(repair_failures_total[30m])) > 10
        for: 30m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} cannot compare its keys with others ({{ $labels.service }})" }
      - alert: QuorateDamagedConnections
        expr: sum by (instance) (increase(transport_connections_closed_total{reason=~"bad_checksum|malformed_frame|tls_failed|handshake_refused"}[15m])) > 5
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} refuses connections of its peers" }
      - alert: QuorateCallbacksBlocked
        expr: callbacks_blocked > 0
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "a callback of the application on {{ $labels.instance }} does not return" }
      - alert: QuorateBusyLoop
        expr: increase(event_loop_stalls_total[10m]) > 5
        labels: { severity: ticket }
        annotations: { summary: "an event loop of {{ $labels.instance }} was busy for seconds: too little processor, or heap" }
      - alert: QuorateMemberSilent
        expr: max by (instance) (raft_silent_members) > 0
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "a member does not answer the leader on {{ $labels.instance }}" }
      - alert: QuorateMemberLags
        expr: raft_member_lag > 100000 and raft_silent_members == 0
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "a member of group {{ $labels.group }} lacks many entries" }
      - alert: QuorateCertificateExpires
        expr: transport_certificate_expiry_seconds - time() < 14 * 86400
        labels: { severity: ticket }
        annotations: { summary: "the certificate of {{ $labels.instance }} expires within 14 days" }
      - alert: QuorateConsumerLags
        expr: max by (topic, group) (topic_group_lag > 1000 and topic_group_lag > topic_group_lag offset 30m)
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "group {{ $labels.group }} falls behind in topic {{ $labels.topic }}" }
      - alert: QuorateDailyJobFailed
        # Prometheus renames the label "job" to "exported_job".
        expr: increase(daily_job_runs_total{result="failed"}[1h]) > 0
        labels: { severity: ticket }
        annotations: { summary: "a daily job has failed on {{ $labels.instance }}" }
      - alert: QuorateModelFailing
        expr: max by (model) (model_failing) == 1
        for: 1m
        labels: { severity: page }
        annotations: { summary: "callers of model {{ $labels.model }} see failures" }
      - alert: QuorateModelErrors
        expr: sum by (model) (rate(inference_requests_total{status=~"5.."}[5m])) / sum by (model) (rate(inference_requests_total[5m])) > 0.01
        for: 5m
        labels: { severity: page }
        annotations: { summary: "over 1 % of the requests to model {{ $labels.model }} fail" }
      - alert: QuorateModelSlow
        expr: sum by (model) (rate(inference_slow_requests_total{over="100ms"}[5m])) / sum by (model) (rate(inference_latency_nanos_count[5m])) > 0.01
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "over 1 % of the answers of model {{ $labels.model }} take over 100 ms" }
      - alert: QuorateModelNotLoaded
        expr: model_versions_missing > 0
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} cannot load a version that has users" }
      - alert: QuorateModelRolledBack
        # The counter may appear with its first rollback, which "increase" does not see.
        expr: sum by (model) (increase(model_rollbacks_total[15m]) > 0 or (model_rollbacks_total unless model_rollbacks_total offset 15m)) > 0
        labels: { severity: ticket }
        annotations: { summary: "a version of model {{ $labels.model }} was rolled back" }
      - alert: QuorateStoreErrors
        expr: sum by (kind, store) (rate(store_call_failures_total[5m])) / sum by (kind, store) (rate(store_calls_total[5m])) > 0.01
        for: 5m
        labels: { severity: page }
        annotations: { summary: "over 1 % of the calls to {{ $labels.kind }} {{ $labels.store }} fail" }
      - alert: QuorateStoreSlow
        expr: histogram_quantile(0.99, sum by (le, kind, store) (rate(store_call_latency_nanos_bucket[5m]))) > 1e8
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "over 1 % of the calls to {{ $labels.kind }} {{ $labels.store }} take over 100 ms" }
      - alert: QuorateGuardSlow
        expr: sum by (name) (rate(resilience_guard_timed_slow_total{over="1000ms"}[5m])) / sum by (name) (rate(resilience_guard_timed_total[5m])) > 0.01
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "over 1 % of the calls of guard {{ $labels.name }} take over a second" }
      - alert: QuorateBreakerOpen
        # A breaker that keeps failing its probes alternates between open and half-open.
        expr: resilience_breaker_state > 0 < 3
        for: 5m
        labels: { severity: page }
        annotations: { summary: "breaker {{ $labels.name }} on {{ $labels.instance }} refuses calls" }
      - alert: QuorateFewReplicas
        expr: resilience_balancer_availability < 0.5
        for: 5m
        labels: { severity: page }
        annotations: { summary: "balancer {{ $labels.name }} on {{ $labels.instance }} has lost over half of its capacity" }
