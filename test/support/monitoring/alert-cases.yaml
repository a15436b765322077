# Cases for `promtool test rules`, with one sample per minute. Each query lists all firing instances
# of one alert, so the other series of a case must stay quiet.
rule_files: [../../../packaging/monitoring/alerts.yaml]
tests:
  - name: "KvorumNotScraped: only other jobs are left"
    interval: 1m
    input_series:
      - { series: 'up{job="kvorum", instance="a"}', values: 1x4 stale }
      - { series: 'up{job="etcd"}', values: 1x20 }
    promql_expr_test:
      - expr: &KvorumNotScraped >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumNotScraped", alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: *KvorumNotScraped
        eval_time: 16m
        exp_samples: [{ labels: '{}', value: 1 }]
  - name: "KvorumQuorumLost: no member has a leader, or none is up"
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="kvorum", instance="a"}', values: 1x4 0x10 }
      - { series: 'etcd_server_has_leader{job="kvorum", instance="b"}', values: 0x15 }
      - { series: 'up{job="kvorum", instance="a"}', values: 1x15 }
      - { series: 'etcd_server_has_leader{job="kvorum", namespace="other"}', values: 1x15 }
      - { series: 'up{job="kvorum-2"}', values: 1x4 0x10 }
      - { series: 'etcd_server_has_leader{job="etcd"}', values: 0x15 }
    promql_expr_test:
      - expr: &KvorumQuorumLost >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumQuorumLost", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *KvorumQuorumLost
        eval_time: 6m
        exp_samples:
          - { labels: '{job="kvorum"}', value: 1 }
          - { labels: '{job="kvorum-2"}', value: 1 }
  - name: "KvorumQuorumDependsOnZone: for longer than a membership change"
    interval: 1m
    input_series:
      - { series: 'kvorum_quorum_critical_zones{job="kvorum"}', values: 0x4 1x20 }
      - { series: 'kvorum_quorum_critical_zones{job="kvorum-2"}', values: 1x9 0x15 }
    promql_expr_test:
      - expr: &KvorumQuorumDependsOnZone >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumQuorumDependsOnZone", alertstate="firing"})
        eval_time: 19m
        exp_samples: []
      - expr: *KvorumQuorumDependsOnZone
        eval_time: 21m
        exp_samples: [{ labels: '{job="kvorum"}', value: 1 }]
  - name: "KvorumForeignNode: two members refuse one node, and another gives way at once"
    interval: 1m
    input_series:
      - series: 'kvorum_foreign_node_info{job="kvorum", instance="a", foreign_id="1", history="1"}'
        values: _x4 1x10
      - series: 'kvorum_foreign_node_info{job="kvorum", instance="b", foreign_id="1", history="1"}'
        values: _x4 1x10
      - series: 'kvorum_foreign_node_info{job="kvorum", instance="a", foreign_id="2", history="2"}'
        values: _x4 1 stale
    promql_expr_test:
      - expr: &KvorumForeignNode >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumForeignNode", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *KvorumForeignNode
        eval_time: 6m
        exp_samples: [{ labels: '{job="kvorum", foreign_id="1", history="1"}', value: 1 }]
  - name: "KvorumLearnerLagging: one of two learners falls behind"
    interval: 1m
    input_series:
      - { series: 'kvorum_learner_lag_seconds{job="kvorum", learner="3"}', values: 0x4 60+60x9 }
      - { series: 'kvorum_learner_lag_seconds{job="kvorum", learner="4"}', values: 1x15 }
    promql_expr_test:
      - expr: &KvorumLearnerLagging >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumLearnerLagging", alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: *KvorumLearnerLagging
        eval_time: 8m
        exp_samples: [{ labels: '{job="kvorum", learner="3"}', value: 1 }]
  - name: "KvorumNoLeader: one member is partitioned, until all are"
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="kvorum", instance="a"}', values: 1x4 0x10 }
      - { series: 'etcd_server_has_leader{job="kvorum", instance="b"}', values: 1x9 0x5 }
    promql_expr_test:
      - expr: &KvorumNoLeader >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumNoLeader", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *KvorumNoLeader
        eval_time: 6m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
      - expr: *KvorumNoLeader
        eval_time: 12m
        exp_samples: []
  - name: "KvorumMemberDown: an outage, but not a restart"
    interval: 1m
    input_series:
      - { series: 'up{job="kvorum", instance="a"}', values: 1x4 0x10 }
      - { series: 'up{job="kvorum", instance="b"}', values: 1x5 0 0 1x10 }
    promql_expr_test:
      - expr: &KvorumMemberDown >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumMemberDown", alertstate="firing"})
        eval_time: 7m
        exp_samples: []
      - expr: *KvorumMemberDown
        eval_time: 8m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
  - name: "KvorumPeerUnreachable: only the leader's view counts"
    interval: 1m
    input_series:
      - series: etcd_network_active_peers{job="kvorum", instance="a", Remote="2"}
        values: 1x4 0x10
      - series: etcd_network_active_peers{job="kvorum", instance="b", Remote="2"}
        values: 1x4 0x10
      - series: etcd_network_active_peers{job="kvorum", instance="a", Remote="1"}
        values: 1x15
      - { series: 'etcd_server_is_leader{job="kvorum", instance="a"}', values: 1x15 }
      - { series: 'etcd_server_is_leader{job="kvorum", instance="b"}', values: 0x15 }
    promql_expr_test:
      - expr: &KvorumPeerUnreachable >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumPeerUnreachable", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: *KvorumPeerUnreachable
        eval_time: 10m
        exp_samples: [{ labels: '{job="kvorum", instance="a", Remote="2"}', value: 1 }]
  - name: "KvorumFrequentLeaderChanges: flapping, but not a rolling restart"
    interval: 1m
    input_series:
      - series: etcd_server_leader_changes_seen_total{job="kvorum", instance="a"}
        values: 1x15 2+1x10
      - series: etcd_server_leader_changes_seen_total{job="kvorum", instance="b"}
        values: 1x15 2 3 4x10
    promql_expr_test:
      - expr: &KvorumFrequentLeaderChanges >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumFrequentLeaderChanges", alertstate="firing"})
        eval_time: 18m
        exp_samples: []
      - expr: *KvorumFrequentLeaderChanges
        eval_time: 22m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
  - name: "KvorumCorruption: once per corrupt member"
    interval: 1m
    input_series:
      - series: etcd_debugging_server_alarms{job="kvorum", instance="a", server_id="1", alarm_type="CORRUPT"}
        values: _x5 1x10
      - series: etcd_debugging_server_alarms{job="kvorum", instance="b", server_id="1", alarm_type="CORRUPT"}
        values: _x5 1x10
      - series: etcd_debugging_server_alarms{job="kvorum", instance="a", server_id="2", alarm_type="NOSPACE"}
        values: 1x20
    promql_expr_test:
      - expr: &KvorumCorruption >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumCorruption", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *KvorumCorruption
        eval_time: 5m
        exp_samples: [{ labels: '{job="kvorum", server_id="1"}', value: 1 }]
  - name: "KvorumMemberRepaired: for an hour after a repair"
    interval: 1m
    input_series:
      - { series: 'kvorum_members_healed_total{job="kvorum", instance="a"}', values: 0x4 1x70 }
      - { series: 'kvorum_members_healed_total{job="kvorum", instance="b"}', values: 3x75 }
    promql_expr_test:
      - expr: &KvorumMemberRepaired >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumMemberRepaired", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *KvorumMemberRepaired
        eval_time: 5m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
      - expr: *KvorumMemberRepaired
        eval_time: 70m
        exp_samples: []
  - name: "KvorumNoSpace: once per full member"
    interval: 1m
    input_series:
      - series: etcd_debugging_server_alarms{job="kvorum", instance="a", server_id="1", alarm_type="NOSPACE"}
        values: _x5 1x10
      - series: etcd_debugging_server_alarms{job="kvorum", instance="b", server_id="1", alarm_type="NOSPACE"}
        values: _x5 1x10
      - series: etcd_debugging_server_alarms{job="kvorum", instance="a", server_id="2", alarm_type="CORRUPT"}
        values: 1x20
    promql_expr_test:
      - expr: &KvorumNoSpace >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumNoSpace", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *KvorumNoSpace
        eval_time: 5m
        exp_samples: [{ labels: '{job="kvorum", server_id="1"}', value: 1 }]
  - name: "KvorumQuotaNearlyFull: a member that reports its history"
    interval: 1m
    input_series:
      - series: etcd_mvcc_db_total_size_in_use_in_bytes{job="kvorum", instance="a"}
        values: 80000000x20
      - series: etcd_mvcc_db_total_size_in_use_in_bytes{job="kvorum", instance="b"}
        values: 60000000x20
      - { series: 'kvorum_store_history_bytes{job="kvorum", instance="a"}', values: 60000000x20 }
      - { series: 'kvorum_store_limit_bytes{job="kvorum", instance="a"}', values: 100000000x20 }
      - { series: 'kvorum_store_room_seconds{job="kvorum", instance="a"}', values: 5400x20 }
    promql_expr_test:
      - expr: &KvorumQuotaNearlyFull >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumQuotaNearlyFull", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *KvorumQuotaNearlyFull
        eval_time: 2m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
    alert_rule_test:
      - alertname: KvorumQuotaNearlyFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: kvorum, instance: a, severity: warning }
            exp_annotations:
              summary: >-
                The store of a is near the 100MB that its quota and disk allow, and 75% of it is
                history. At this rate it is full in 1h 30m 0s.
              remedy: >-
                Against history, run `kvorum compaction --older-than 10m` or set --when-full=compact.
                Otherwise delete keys, or enlarge the quota or the disk.
  - name: "KvorumDiskNearlyFull: below 15 %"
    interval: 1m
    input_series:
      - { series: 'kvorum_disk_free_bytes{job="kvorum", instance="a"}', values: 14x20 }
      - { series: 'kvorum_disk_free_bytes{job="kvorum", instance="b"}', values: 16x20 }
      - { series: 'kvorum_disk_size_bytes{job="kvorum", instance="a"}', values: 100x20 }
      - { series: 'kvorum_disk_size_bytes{job="kvorum", instance="b"}', values: 100x20 }
    promql_expr_test:
      - expr: &KvorumDiskNearlyFull >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumDiskNearlyFull", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: *KvorumDiskNearlyFull
        eval_time: 10m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
  - name: "KvorumDiskNearlyFull: the disk of the WAL"
    interval: 1m
    input_series:
      - { series: 'kvorum_wal_disk_free_bytes{job="kvorum", instance="a"}', values: 14x20 }
      - { series: 'kvorum_wal_disk_size_bytes{job="kvorum", instance="a"}', values: 100x20 }
    promql_expr_test:
      - expr: *KvorumDiskNearlyFull
        eval_time: 10m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
  - name: "KvorumDiskStalled: a stall that lasts"
    interval: 1m
    input_series:
      - series: etcd_debugging_server_alarms{job="kvorum", instance="a", server_id="1", alarm_type="STALLED"}
        values: _x5 1x10
      - series: etcd_debugging_server_alarms{job="kvorum", instance="b", server_id="1", alarm_type="STALLED"}
        values: _x5 1x10
      - series: etcd_debugging_server_alarms{job="kvorum", instance="a", server_id="2", alarm_type="NOSPACE"}
        values: 1x20
    promql_expr_test:
      - expr: &KvorumDiskStalled >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumDiskStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *KvorumDiskStalled
        eval_time: 6m
        exp_samples: [{ labels: '{job="kvorum", server_id="1"}', value: 1 }]
  - name: "KvorumSlowDisk: syncs above 0.5 s"
    interval: 1m
    input_series:
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="kvorum", instance="a", le="0.256"}
        values: 0x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="kvorum", instance="a", le="1.024"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="kvorum", instance="a", le="+Inf"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="kvorum", instance="b", le="0.256"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="kvorum", instance="b", le="1.024"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="kvorum", instance="b", le="+Inf"}
        values: 0+60x30
    promql_expr_test:
      - expr: &KvorumSlowDisk >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumSlowDisk", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: *KvorumSlowDisk
        eval_time: 12m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
  - name: "KvorumEventLoopDelayed: delays above 0.1 s"
    interval: 1m
    input_series:
      - series: kvorum_event_loop_delay_seconds_bucket{job="kvorum", instance="a", le="0.064"}
        values: 0x30
      - series: kvorum_event_loop_delay_seconds_bucket{job="kvorum", instance="a", le="0.128"}
        values: 0+60x30
      - series: kvorum_event_loop_delay_seconds_bucket{job="kvorum", instance="a", le="+Inf"}
        values: 0+60x30
      - series: kvorum_event_loop_delay_seconds_bucket{job="kvorum", instance="b", le="0.064"}
        values: 0+60x30
      - series: kvorum_event_loop_delay_seconds_bucket{job="kvorum", instance="b", le="0.128"}
        values: 0+60x30
      - series: kvorum_event_loop_delay_seconds_bucket{job="kvorum", instance="b", le="+Inf"}
        values: 0+60x30
    promql_expr_test:
      - expr: &KvorumEventLoopDelayed >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumEventLoopDelayed", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: *KvorumEventLoopDelayed
        eval_time: 12m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
  - name: "KvorumOverloaded: lasting rejections, but not one burst"
    interval: 1m
    input_series:
      - { series: 'kvorum_refused_requests_total{job="kvorum", instance="a"}', values: 0+1x20 }
      - { series: 'kvorum_refused_requests_total{job="kvorum", instance="b"}', values: 0x4 900x15 }
    promql_expr_test:
      - expr: &KvorumOverloaded >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumOverloaded", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: *KvorumOverloaded
        eval_time: 12m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
  - name: "KvorumRateLimitExceeded: a lasting excess, but not one burst"
    interval: 1m
    input_series:
      - { series: 'kvorum_rate_limit_exceeded_total{job="kvorum", target="a"}', values: 0+1x20 }
      - { series: 'kvorum_rate_limit_exceeded_total{job="kvorum", target="b"}', values: 0x4 90x15 }
    promql_expr_test:
      - expr: &KvorumRateLimitExceeded >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumRateLimitExceeded", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: *KvorumRateLimitExceeded
        eval_time: 12m
        exp_samples: [{ labels: '{job="kvorum", target="a"}', value: 1 }]
  - name: "KvorumFileDescriptorsNearlyExhausted: above 80 %"
    interval: 1m
    input_series:
      - { series: 'process_open_fds{job="kvorum", instance="a"}', values: 81x20 }
      - { series: 'process_open_fds{job="kvorum", instance="b"}', values: 79x20 }
      - { series: 'process_max_fds{job="kvorum", instance="a"}', values: 100x20 }
      - { series: 'process_max_fds{job="kvorum", instance="b"}', values: 100x20 }
    promql_expr_test:
      - expr: &KvorumFileDescriptorsNearlyExhausted >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumFileDescriptorsNearlyExhausted", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: *KvorumFileDescriptorsNearlyExhausted
        eval_time: 10m
        exp_samples: [{ labels: '{job="kvorum", instance="a"}', value: 1 }]
  - name: "KvorumBackupFailing: across a change of leader"
    interval: 1m
    input_series:
      - { series: 'kvorum_backup_failing{job="kvorum", instance="a"}', values: 0 1 0 0 0 1 0x10 }
      - { series: 'kvorum_backup_failing{job="kvorum", instance="b"}', values: 0x5 1x10 }
    promql_expr_test:
      - expr: &KvorumBackupFailing >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumBackupFailing", alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: *KvorumBackupFailing
        eval_time: 6m
        exp_samples: []
      - expr: *KvorumBackupFailing
        eval_time: 7m
        exp_samples: [{ labels: '{job="kvorum"}', value: 1 }]
  - name: "KvorumBackupUnreliable: many short failures"
    interval: 1m
    input_series:
      - { series: 'kvorum_backup_failures_total{job="kvorum", instance="a"}', values: 0x4 3x4 20x5 }
    promql_expr_test:
      - expr: &KvorumBackupUnreliable >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumBackupUnreliable", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: *KvorumBackupUnreliable
        eval_time: 10m
        exp_samples: [{ labels: '{job="kvorum"}', value: 1 }]
  - name: "KvorumBackupRetentionFailing: for ten minutes"
    interval: 1m
    input_series:
      - { series: 'kvorum_backup_retention_failing{job="kvorum", instance="a"}', values: 0 1x15 }
    promql_expr_test:
      - expr: &KvorumBackupRetentionFailing >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumBackupRetentionFailing", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: *KvorumBackupRetentionFailing
        eval_time: 11m
        exp_samples: [{ labels: '{job="kvorum"}', value: 1 }]
  - name: "KvorumBackupNotRunning: the leader has no target"
    interval: 1m
    input_series:
      - { series: 'kvorum_backup_active{job="kvorum", instance="a"}', values: 1x9 0x10 }
      - { series: 'kvorum_backup_active{job="kvorum", instance="b"}', values: 0x20 }
    promql_expr_test:
      - expr: &KvorumBackupNotRunning >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumBackupNotRunning", alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: *KvorumBackupNotRunning
        eval_time: 15m
        exp_samples: [{ labels: '{job="kvorum"}', value: 1 }]
  - name: "KvorumBackupTooOld: above five minutes"
    interval: 1m
    input_series:
      - { series: 'kvorum_backup_age_seconds{job="kvorum", instance="a"}', values: 5+60x10 }
    promql_expr_test:
      - expr: &KvorumBackupTooOld >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumBackupTooOld", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *KvorumBackupTooOld
        eval_time: 6m
        exp_samples: [{ labels: '{job="kvorum"}', value: 1 }]
  - name: "KvorumPrefixQuotaWarning: above the soft level, or near the hard one"
    interval: 1m
    input_series:
      - series: kvorum_quota_used{job="kvorum", prefix="a/", resource="keys"}
        values: 11x10
      - series: kvorum_quota_soft_limit{job="kvorum", prefix="a/", resource="keys"}
        values: 10x10
      - series: kvorum_quota_used{job="kvorum", prefix="b/", resource="bytes"}
        values: 91x10
      - series: kvorum_quota_hard_limit{job="kvorum", prefix="b/", resource="bytes"}
        values: 100x10
      - series: kvorum_quota_used{job="kvorum", prefix="c/", resource="keys"}
        values: 90x10
      - series: kvorum_quota_hard_limit{job="kvorum", prefix="c/", resource="keys"}
        values: 100x10
    promql_expr_test:
      - expr: &KvorumPrefixQuotaWarning >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumPrefixQuotaWarning", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *KvorumPrefixQuotaWarning
        eval_time: 6m
        exp_samples:
          - { labels: '{job="kvorum", prefix="a/", resource="keys"}', value: 1 }
          - { labels: '{job="kvorum", prefix="b/", resource="bytes"}', value: 1 }
  - name: "KvorumPrefixQuotaRejecting: only an enforced quota"
    interval: 1m
    input_series:
      - series: kvorum_quota_exceeded_total{job="kvorum", prefix="a/", mode="enforce"}
        values: 0x4 1x5
      - series: kvorum_quota_exceeded_total{job="kvorum", prefix="b/", mode="log-only"}
        values: 0+1x10
    promql_expr_test:
      - expr: &KvorumPrefixQuotaRejecting >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumPrefixQuotaRejecting", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *KvorumPrefixQuotaRejecting
        eval_time: 6m
        exp_samples:
          - { labels: '{job="kvorum", prefix="a/"}', value: 1 }
  - name: "KvorumBackupSnapshotTooOld: above 26 hours"
    interval: 1m
    input_series:
      - series: kvorum_backup_snapshot_age_seconds{job="kvorum", instance="a"}
        values: 93300+60x10
    promql_expr_test:
      - expr: &KvorumBackupSnapshotTooOld >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumBackupSnapshotTooOld", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *KvorumBackupSnapshotTooOld
        eval_time: 6m
        exp_samples: [{ labels: '{job="kvorum"}', value: 1 }]
  - name: "KvorumCertificateExpiring: within 14 days"
    interval: 1m
    input_series:
      - series: kvorum_certificate_end_seconds{job="kvorum", instance="a", to="peer"}
        values: 1209900x10
      - series: kvorum_certificate_end_seconds{job="kvorum", instance="a", to="client"}
        values: 9999999x10
    promql_expr_test:
      - expr: &KvorumCertificateExpiring >-
          sum without (alertname, alertstate, severity)
          (ALERTS{alertname="KvorumCertificateExpiring", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *KvorumCertificateExpiring
        eval_time: 6m
        exp_samples: [{ labels: '{job="kvorum", instance="a", to="peer"}', value: 1 }]
