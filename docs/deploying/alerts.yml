# Alert rules of raftkv for Prometheus. Scrape all nodes of a cluster as one job whose name
# begins with "raftkv". alerts.md tells what to do about each.
groups:
  - name: raftkv
    rules:
      - alert: RaftkvGroupWithoutLeader
        # A group whose nodes hear a leader has one, which is not among the targets.
        expr: >-
          max by (job, group) (raftkv_raft_leader) == 0
          unless (max by (job, group) (raftkv_raft_leader_known) == 1
          unless max by (job, group) (raftkv_raft_role{role="leader"}))
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} has no leader, so its keys can neither be read nor written"

      - alert: RaftkvNodeDown
        expr: up{job=~"raftkv.*"} == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: the node at {{ $labels.instance }} does not answer{{ with printf `min(raftkv_nodes_may_die{job='%s'})` $labels.job | query }}; {{ . | first | value }} more may die{{ end }}"

      - alert: RaftkvNodeMissing
        # Service discovery drops the target of a dead node, so that RaftkvNodeDown cannot fire.
        # The other nodes report it, or no target is left. Nodes up to 1.4.0 do not report it:
        # there a target is gone, and fewer nodes may die than before.
        expr: >-
          (max by (job) (raftkv_nodes_down) > 0
          or count by (job) (max_over_time(up{job=~"raftkv.*"}[1d])) unless count by (job) (up)
          or count by (job) (up) < count by (job) (max_over_time(up{job=~"raftkv.*"}[1d]))
          and min by (job) (raftkv_nodes_may_die) < max by (job) (max_over_time(raftkv_nodes_may_die[1d]))
          unless max by (job) (raftkv_nodes_down))
          unless on (job) up == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: a node is down, and is not among the targets"

      - alert: RaftkvNoNodeMayDie
        # Of a node that is down, RaftkvNodeDown tells.
        expr: >-
          min by (job) (raftkv_nodes_may_die) == 0
          and on (job) count by (job) (up) > 2 unless on (job) up == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: if one more node dies, keys can neither be read nor written"

      - alert: RaftkvWritesRefused
        expr: raftkv_writes_refused == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} refuses writes"

      - alert: RaftkvUncertainWrites
        expr: sum by (job) (rate(raftkv_commands_total{outcome="uncertain"}[5m])) > 0.1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: clients are told again and again that nobody knows whether their writes were done"

      - alert: RaftkvGroupCannotCommit
        expr: raftkv_unhealthy{condition="uncommitted"} == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} leads a group that commits no writes"

      - alert: RaftkvNodeUnhealthy
        expr: raftkv_unhealthy{condition=~"slow_disk|cut_link|entries_lost|unserved"} == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} has the condition {{ $labels.condition }}"

      - alert: RaftkvDiskFillsUp
        expr: predict_linear(raftkv_disk_free_bytes[1h], 6 * 3600) < 128 * 1024 * 1024
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the disk of {{ $labels.node }} will be full within six hours"

      - alert: RaftkvMemoryNearlyFull
        expr: >-
          raftkv_memory_state_bytes > 0.9 * raftkv_memory_limit_bytes and raftkv_memory_limit_bytes > 0
          unless on (job) sum by (job) (increase(raftkv_evicted_keys_total[1h])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} has used 90% of --max-memory; beyond it writes get OOM"

      - alert: RaftkvReplicaBehind
        expr: >-
          max by (job, group) (raftkv_raft_commit_index)
          - on (job, group) group_right () raftkv_raft_applied_index > 10000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} lags {{ $value }} entries behind in group {{ $labels.group }}"

      - alert: RaftkvSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (job, node, le) (rate(raftkv_log_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: one fsync in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.node }}"

      - alert: RaftkvLeadersChangeOften
        expr: sum by (job, group) (increase(raftkv_leadership_changes_total{to="leader"}[15m])) > 10
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} has had {{ $value | humanize }} leaders in 15 minutes"

      - alert: RaftkvClientsRefused
        expr: increase(raftkv_clients_rejected_total[5m]) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} refuses connections, since it has too many"

      - alert: RaftkvCertificateEnds
        expr: raftkv_certificate_days_left < 14
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the certificate of {{ $labels.node }} ends in {{ $value }} days"

      - alert: RaftkvVersionsDiffer
        expr: >-
          count by (job) (count by (job, version) (raftkv_build_info)) > 1
          or max by (job) (raftkv_feature_levels_behind) > 0
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: an upgrade has not been finished for a day"
