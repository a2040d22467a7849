# Alert rules of raftkv for Prometheus. Scrape all nodes of a cluster as one job whose name
# begins with "raftkv". alerts.md has the settings. Each rule has its remedy above it.
groups:
  - name: raftkv
    rules:
      # Remedy: Most nodes with copies of the group are down or cut off. Start them, or see
      # [Recovery](../recovery.md).
      - alert: RaftkvGroupWithoutLeader
        # The rule stays silent if the group's nodes hear a leader that is not among the targets.
        expr: >-
          max by (job, group) (raftkv_raft_leader) == 0
          unless (max by (job, group) (raftkv_raft_leader_known) == 1
          unless max by (job, group) (raftkv_raft_role{role="leader"}))
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} has no leader, so its keys can neither be read nor written"

      # Remedy: Read `journalctl -u raftkv` on the node's host. If the host will not come back,
      # [replace it](../deploying.md#replace-a-host). The alert ends when you change the targets.
      - alert: RaftkvNodeDown
        expr: up{job=~"raftkv.*"} == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: the node at {{ $labels.instance }} does not answer{{ with printf `min(raftkv_nodes_may_die{job='%s'})` $labels.job | query }}; {{ . | first | value }} more may die{{ end }}"

      # Remedy: `raftkv status` names the node, such as a deleted pod. Start it, or
      # [replace it](../deploying.md#replace-a-host). If all targets are gone, the alert lasts for a day.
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

      # Remedy: One more failure would leave a group without a majority. Start the nodes that are down, or
      # wait for new [copies](../concepts.md#copies).
      - alert: RaftkvNoNodeMayDie
        # The rule stays silent while a target is down, because RaftkvNodeDown reports that.
        expr: >-
          min by (job) (raftkv_nodes_may_die) == 0
          and on (job) count by (job) (up) > 2 unless on (job) up == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: if one more node dies, keys can neither be read nor written"

      # Remedy: Usually the node's disk has less than `--min-free` left. `raftkv status` names the full nodes.
      # [Free some space](../operating.md#if-the-disk-is-full). If a node's memory is full instead, see
      # RaftkvMemoryNearlyFull.
      - alert: RaftkvWritesRefused
        expr: raftkv_writes_refused == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} refuses writes"

      # Remedy: Clients get [UNCERTAIN](../redis.md#errors) because leaders change or a disk hangs.
      # `raftkv events` shows which nodes led, and why that ended.
      - alert: RaftkvUncertainWrites
        expr: sum by (job) (rate(raftkv_commands_total{outcome="uncertain"}[5m])) > 0.1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: clients are told again and again that nobody knows whether their writes were done"

      # Remedy: The leader's entries reach no majority, and no other node would do better as leader. Look for
      # full or hung disks on the followers.
      - alert: RaftkvGroupCannotCommit
        expr: raftkv_unhealthy{condition="uncommitted"} == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} leads a group that commits no writes"

      # Remedy: The cluster works around a [sick node](../reference/behavior.md#sick-nodes), and may not
      # survive another failure. Repair its disk or its network. If a group has lost its quorum, all nodes
      # have the condition `unserved`: repair that group first.
      - alert: RaftkvNodeUnhealthy
        expr: raftkv_unhealthy{condition=~"slow_disk|cut_link|entries_lost|unserved"} == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} has the condition {{ $labels.condition }}"

      # Remedy: `raftkv status --all` shows the size of logs, history and snapshots. If they are small,
      # something else fills the disk. Free some space, or give the node a
      # [larger disk](../operating.md#disk-space).
      - alert: RaftkvDiskFillsUp
        expr: predict_linear(raftkv_disk_free_bytes[1h], 6 * 3600) < 128 * 1024 * 1024
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the disk of {{ $labels.node }} will be full within six hours"

      # Remedy: Delete keys, add a node, or raise the [memory limit](../operating.md#memory). A
      # [cache](../redis.md#caches) that evicts keys raises no alert.
      - alert: RaftkvMemoryNearlyFull
        expr: >-
          raftkv_memory_state_bytes > 0.9 * raftkv_memory_limit_bytes and raftkv_memory_limit_bytes > 0
          unless on (job) sum by (job) (increase(raftkv_evicted_keys_total[1h])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} has used 90% of its memory limit; beyond it writes get OOM"

      # Remedy: While the node lags, the group cannot lose another node. `raftkv status --all` shows whether
      # it catches up. If not, its disk or network is too slow for the load: check both, or
      # [drain](../deploying.md#replace-a-host) the node.
      - alert: RaftkvReplicaBehind
        expr: >-
          max by (job, group) (raftkv_raft_commit_index)
          - on (job, group) group_right () raftkv_raft_applied_index > 10000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} lags {{ $value }} entries behind in group {{ $labels.group }}"

      # Remedy: Slow fsyncs delay writes. `iostat -x 1` shows how busy the disk is, and `raftkv node drain ID`
      # moves the load away.
      - alert: RaftkvSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (job, node, le) (rate(raftkv_log_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: one fsync in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.node }}"

      # Remedy: `raftkv events` gives the reasons, usually hung disks, overloaded processors or lost packets.
      # [Distant nodes](../operating.md#distant-nodes) need `--profile wan`.
      - alert: RaftkvLeadersChangeOften
        expr: sum by (job, group) (increase(raftkv_leadership_changes_total{to="leader"}[15m])) > 10
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: group {{ $labels.group }} has had {{ $value | humanize }} leaders in 15 minutes"

      # Remedy: Raise `max-clients` in the settings, which needs no restart. Then you can connect, and find
      # the cause with `CLIENT LIST`. Programs that never close connections need a pool, or `--idle-timeout`.
      # If the log reports too many open files, raise the service's `LimitNOFILE`.
      - alert: RaftkvClientsRefused
        expr: increase(raftkv_clients_rejected_total[5m]) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.node }} refuses connections, since it has too many"

      # Remedy: [Renew the certificate](../operating.md#tls).
      - alert: RaftkvCertificateEnds
        expr: raftkv_certificate_days_left < 14
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the certificate of {{ $labels.node }} ends in {{ $value }} days"

      # Remedy: [Finish the upgrade](../deploying.md#upgrade).
      - alert: RaftkvVersionsDiffer
        expr: >-
          count by (job) (count by (job, version) (raftkv_build_info)) > 1
          or max by (job) (raftkv_feature_levels_behind) > 0
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: an upgrade has not been finished for a day"
