# Prometheus alert rules for kvorum. They select every job whose name contains "kvorum", and treat
# each job (in Kubernetes, each job of a namespace) as one cluster.
groups:
  - name: kvorum-availability
    rules:
      - alert: KvorumNotScraped
        expr: absent(up{job=~".*kvorum.*"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Prometheus has no kvorum target, so no other kvorum alert can fire.
          remedy: Scrape every member's client port in a job whose name contains "kvorum".
      - alert: KvorumQuorumLost
        expr: |
          max by (namespace, job) (etcd_server_has_leader{job=~".*kvorum.*"}) == 0
          or max by (namespace, job) (up{job=~".*kvorum.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No member of {{ $labels.job }} has a leader. Writes and linearizable reads fail.
          remedy: >-
            Start the stopped members or fix the network. If a majority is gone for good, see
            "Recover from quorum loss" in the manual.
      - alert: KvorumNoLeader
        expr: |
          etcd_server_has_leader{job=~".*kvorum.*"} == 0
          and on (namespace, job) etcd_server_has_leader{job=~".*kvorum.*"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader, although other members have one."
          remedy: Look for "peer offline" in its log, which names the network or TLS problem.
      - alert: KvorumMemberDown
        expr: up{job=~".*kvorum.*"} == 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is down. The cluster tolerates one failure less."
          remedy: Read its log and start it, or replace it with `kvorum member`.
      # This also covers a member that has vanished from service discovery, and so has no `up`.
      - alert: KvorumPeerUnreachable
        expr: |
          etcd_network_active_peers{job=~".*kvorum.*"} == 0
          and on (namespace, job, instance) etcd_server_is_leader{job=~".*kvorum.*"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The leader of {{ $labels.job }} cannot reach member {{ $labels.Remote }}.
          remedy: Start that member, open its peer port, or remove it with `kvorum member remove`.
      - alert: KvorumForeignNode
        expr: max by (namespace, job, foreign_id, history) (kvorum_foreign_node_info{job=~".*kvorum.*"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.job }} refuses a node with ID {{ $labels.foreign_id }} that has other data (history
            {{ $labels.history }}). Clients that reach that node may be using another cluster.
          remedy: >-
            Run `kvorum diagnose` with the members of both sides before you stop anything. Each side
            reports the other, so that node may be a healthy member. See
            "Resolve a conflict" in the manual.
      - alert: KvorumFrequentLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*kvorum.*"}[15m]) > 4
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} saw more than four leader changes in 15 minutes."
          remedy: >-
            Check the members' disk latency, CPU and network. On a slow network, raise
            --heartbeat-interval and --election-timeout on all members.
      - alert: KvorumQuorumDependsOnZone
        expr: max by (namespace, job) (kvorum_quorum_critical_zones{job=~".*kvorum.*"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The loss of one zone would cost {{ $labels.job }} its quorum.
          remedy: "`kvorum status` names the zone. Spread the voters over three zones."
      # Set this threshold to the seconds of writes that you can afford to lose with the first site.
      - alert: KvorumLearnerLagging
        expr: max by (namespace, job, learner) (kvorum_learner_lag_seconds{job=~".*kvorum.*"}) > 30
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: >-
            Learner {{ $labels.learner }} of {{ $labels.job }} is {{ $value | humanizeDuration }}
            behind. A failover to it would lose those writes.
          remedy: Check that it runs, and that its disk and the link to its site keep up.

  - name: kvorum-storage
    rules:
      - alert: KvorumCorruption
        expr: |
          max by (namespace, job, server_id) (
            etcd_debugging_server_alarms{job=~".*kvorum.*", alarm_type="CORRUPT"}
          ) > 0
        labels: { severity: critical }
        annotations:
          summary: Member {{ $labels.server_id }} of {{ $labels.job }} is corrupt and does not serve.
          remedy: >-
            If `kvorum status` shows a conflict, keep its data and see
            "Resolve a conflict" in the manual. Otherwise the leader repairs it if a healthy
            majority exists. If the alarm stays, replace the member. Check its disk in either case.
      # A repair can clear the alarm between two scrapes.
      - alert: KvorumMemberRepaired
        expr: increase(kvorum_members_healed_total{job=~".*kvorum.*"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} repaired a corrupt member in the last hour."
          remedy: Find the member in the logs, and check its disk and memory.
      - alert: KvorumNoSpace
        expr: |
          max by (namespace, job, server_id) (
            etcd_debugging_server_alarms{job=~".*kvorum.*", alarm_type="NOSPACE"}
          ) > 0
        labels: { severity: critical }
        annotations:
          summary: >-
            Member {{ $labels.server_id }} of {{ $labels.job }} has reached its quota or filled its
            disk. Puts may be rejected.
          remedy: Run `kvorum status`, which says what helps. The alarm ends once there is room.
      - alert: KvorumQuotaNearlyFull
        # A member reports its history only while its store is nearly full.
        expr: |
          kvorum_store_history_bytes{job=~".*kvorum.*"}
          / etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*kvorum.*"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $member := printf "{job=%q, instance=%q}" $labels.job $labels.instance -}}
            The store of {{ $labels.instance }} is near the
            {{ range query (print "kvorum_store_limit_bytes" $member) }}{{ .Value | humanize }}B{{ end }}
            that its quota and disk allow, and {{ $value | humanizePercentage }} of it is history.
            {{- range query (print "kvorum_store_room_seconds" $member) }}
            At this rate it is full in {{ .Value | humanizeDuration }}.{{ end }}
          remedy: >-
            Against history, run `kvorum compaction --older-than 10m` or set --when-full=compact.
            Otherwise delete keys, or enlarge the quota or the disk.
      - alert: KvorumPrefixQuotaWarning
        expr: |
          max by (namespace, job, prefix, resource) (
            kvorum_quota_used{job=~".*kvorum.*"} > kvorum_quota_soft_limit{job=~".*kvorum.*"}
            or kvorum_quota_used{job=~".*kvorum.*"} > 0.9 * kvorum_quota_hard_limit{job=~".*kvorum.*"}
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The prefix "{{ $labels.prefix }}" of {{ $labels.job }} holds {{ $value | humanize }}
            {{ $labels.resource }}, which is above its soft level or near its hard level.
          remedy: >-
            `kvorum quota list --ids` explains an id. See what has grown with
            `kvorum usage PREFIX`. Delete keys or raise the quota.
      - alert: KvorumPrefixQuotaRejecting
        expr: |
          max by (namespace, job, prefix) (
            rate(kvorum_quota_exceeded_total{job=~".*kvorum.*", mode="enforce"}[5m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: The quota of the prefix "{{ $labels.prefix }}" of {{ $labels.job }} rejects writes.
          remedy: >-
            `kvorum quota list --ids` explains an id. Find the writer with `kvorum clients load`.
            Delete keys or raise the quota.
      - alert: KvorumDiskNearlyFull
        expr: |
          kvorum_disk_free_bytes{job=~".*kvorum.*"}
          / kvorum_disk_size_bytes{job=~".*kvorum.*"} < 0.15
          or kvorum_wal_disk_free_bytes{job=~".*kvorum.*"}
          / kvorum_wal_disk_size_bytes{job=~".*kvorum.*"} < 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free.
          remedy: Enlarge the disk, or compact and run `kvorum defrag` while there is space for it.
      - alert: KvorumDiskStalled
        expr: |
          max by (namespace, job, server_id) (
            etcd_debugging_server_alarms{job=~".*kvorum.*", alarm_type="STALLED"}
          ) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes to the disk of member {{ $labels.server_id }} of {{ $labels.job }} hang.
          remedy: Check the disk and the kernel's log. The alarm clears when writes complete again.
      - alert: KvorumSlowDisk
        expr: |
          histogram_quantile(0.99,
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*kvorum.*"}[5m])
          ) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            The p99 latency of WAL syncs on {{ $labels.instance }} is
            {{ $value | humanizeDuration }}.
          remedy: Move other I/O off that disk, or move the data directory to a faster one.

  - name: kvorum-load
    rules:
      - alert: KvorumEventLoopDelayed
        expr: |
          histogram_quantile(0.99,
            rate(kvorum_event_loop_delay_seconds_bucket{job=~".*kvorum.*"}[5m])
          ) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            The p99 event-loop delay of {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          remedy: Give the member more CPU, or remove its CPU limit. `kvorum top` shows the load.
      - alert: KvorumOverloaded
        expr: rate(kvorum_refused_requests_total{job=~".*kvorum.*"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting requests because too many are pending."
          remedy: Find the heaviest clients with `kvorum clients load`, and limit or block them.
      - alert: KvorumRateLimitExceeded
        expr: rate(kvorum_rate_limit_exceeded_total{job=~".*kvorum.*"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            Clients of {{ $labels.instance }} keep exceeding the rate limit of the
            {{ $labels.scope }} {{ $labels.target }} (mode {{ $labels.mode }}).
          remedy: >-
            `kvorum rate-limit list --ids` explains an id. Find the client with
            `kvorum clients load`, and fix it or raise the limit.
      - alert: KvorumFileDescriptorsNearlyExhausted
        expr: process_open_fds{job=~".*kvorum.*"} / process_max_fds{job=~".*kvorum.*"} > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.
          remedy: Find the client that holds many connections, or raise the unit's LimitNOFILE.

  - name: kvorum-backup
    rules:
      # Aggregated, because backups move to each new leader.
      - alert: KvorumBackupFailing
        expr: max by (namespace, job) (kvorum_backup_failing{job=~".*kvorum.*"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Backups of {{ $labels.job }} fail, or an automatic restore would. Writes continue.
          remedy: "`kvorum status` and the leader's log name the file, the cause and the fix."
      - alert: KvorumBackupUnreliable
        expr: |
          sum by (namespace, job) (increase(kvorum_backup_failures_total{job=~".*kvorum.*"}[1h])) > 10
        labels: { severity: warning }
        annotations:
          summary: More than ten backup attempts of {{ $labels.job }} failed in the last hour.
          remedy: Look for "backup target failed" in the leader's log.
      - alert: KvorumBackupRetentionFailing
        expr: max by (namespace, job) (kvorum_backup_retention_failing{job=~".*kvorum.*"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Expired backups of {{ $labels.job }} are not removed, so the target keeps growing.
          remedy: "`kvorum status` names the cause. Allow the members to delete files in the target."
      - alert: KvorumBackupNotRunning
        expr: max by (namespace, job) (kvorum_backup_active{job=~".*kvorum.*"}) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No member of {{ $labels.job }} runs backups.
          remedy: The leader runs them, so set --backup-target on every member.
      # Raise this threshold if --backup-interval is longer than a minute.
      - alert: KvorumBackupTooOld
        expr: max by (namespace, job) (kvorum_backup_age_seconds{job=~".*kvorum.*"}) > 300
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            The last good backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old.
          remedy: See `kvorum status`, and check that the target keeps up with the write rate.
      # Raise this threshold if --backup-snapshot-interval is longer than a day.
      - alert: KvorumBackupSnapshotTooOld
        expr: |
          max by (namespace, job) (kvorum_backup_snapshot_age_seconds{job=~".*kvorum.*"}) > 26 * 3600
        labels: { severity: warning }
        annotations:
          summary: >-
            The newest full snapshot of {{ $labels.job }} is {{ $value | humanizeDuration }} old.
            Restores take longer, and the changes since cannot expire.
          remedy: See `kvorum status`. The leader's disk needs space for one compressed snapshot.

  - name: kvorum-certificates
    rules:
      - alert: KvorumCertificateExpiring
        expr: kvorum_certificate_end_seconds{job=~".*kvorum.*"} - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: >-
            The {{ $labels.to }} certificate of {{ $labels.instance }} has less than 14 days left.
          remedy: Renew it. The member loads the new files without a restart.
