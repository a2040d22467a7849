# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - name: a group loses its leader, and a node dies
    interval: 30s
    input_series:
      - {series: 'raftkv_raft_leader{job="raftkv", group="1", node="n1"}', values: '1 1 0 0 0 0 0'}
      - {series: 'raftkv_raft_leader{job="raftkv", group="1", node="n2"}', values: '0 0 0 0 0 0 0'}
      - {series: 'raftkv_raft_leader{job="raftkv", group="2", node="n2"}', values: '1 1 1 1 1 1 1'}
      - {series: 'up{job="raftkv", instance="10.0.0.3:8001"}', values: '0x10'}
      - {series: 'up{job="node", instance="10.0.0.3:9100"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 30s, alertname: RaftkvGroupWithoutLeader}
      - eval_time: 2m
        alertname: RaftkvGroupWithoutLeader
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv, group: "1"}
            exp_annotations:
              summary: "raftkv: group 1 has no leader, so its keys can neither be read nor written"
      - eval_time: 2m
        alertname: RaftkvNodeDown
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv, instance: "10.0.0.3:8001"}
            exp_annotations:
              summary: "raftkv: the node at 10.0.0.3:8001 does not answer"

  - name: a node of five dies, and elsewhere a replica is missing though all nodes run
    interval: 1m
    input_series:
      - {series: 'up{job="raftkv", instance="10.0.0.3:8001"}', values: '0x15'}
      - {series: 'raftkv_nodes_may_die{job="raftkv", node="n1"}', values: '1x15'}
      - {series: 'up{job="raftkv-b", instance="10.0.1.1:8001"}', values: '1x15'}
      - {series: 'up{job="raftkv-b", instance="10.0.1.2:8001"}', values: '1x15'}
      - {series: 'up{job="raftkv-b", instance="10.0.1.3:8001"}', values: '1x15'}
      - {series: 'raftkv_nodes_may_die{job="raftkv-b", node="n1"}', values: '0x15'}
      - {series: 'up{job="raftkv-single", instance="10.0.2.1:8001"}', values: '1x15'}
      - {series: 'raftkv_nodes_may_die{job="raftkv-single", node="n1"}', values: '0x15'}
    alert_rule_test:
      - eval_time: 3m
        alertname: RaftkvNodeDown
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv, instance: "10.0.0.3:8001"}
            exp_annotations:
              summary: "raftkv: the node at 10.0.0.3:8001 does not answer; 1 more may die"
      - {eval_time: 3m, alertname: RaftkvNoNodeMayDie}
      - eval_time: 10m
        alertname: RaftkvNoNodeMayDie
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv-b}
            exp_annotations:
              summary: "raftkv-b: if one more node dies, keys can neither be read nor written"

  - name: targets disappear, of a dead node, of a removed node, of all nodes, and of a dead node of 1.4.0
    interval: 1m
    input_series:
      - {series: 'up{job="raftkv-dead", instance="a"}', values: '1x15'}
      - {series: 'up{job="raftkv-dead", instance="b"}', values: '1x3 stale'}
      - {series: 'raftkv_nodes_down{job="raftkv-dead", node="n1"}', values: '0x3 1x11'}
      - {series: 'up{job="raftkv-removed", instance="a"}', values: '1x15'}
      - {series: 'up{job="raftkv-removed", instance="b"}', values: '1x3 stale'}
      - {series: 'raftkv_nodes_down{job="raftkv-removed", node="n1"}', values: '0x15'}
      - {series: 'raftkv_nodes_may_die{job="raftkv-removed", node="n1"}', values: '1x3 0x11'}
      - {series: 'up{job="raftkv-all", instance="a"}', values: '1x3 stale'}
      - {series: 'up{job="another", instance="a"}', values: '1x3 stale'}
      - {series: 'up{job="raftkv-old", instance="a"}', values: '1x15'}
      - {series: 'up{job="raftkv-old", instance="b"}', values: '1x3 stale'}
      - {series: 'raftkv_nodes_may_die{job="raftkv-old", node="n1"}', values: '2x3 1x11'}
      - {series: 'up{job="raftkv-scraped", instance="a"}', values: '1x3 0x11'}
      - {series: 'raftkv_nodes_down{job="raftkv-scraped", node="n2"}', values: '0x3 1x11'}
    alert_rule_test:
      - {eval_time: 3m, alertname: RaftkvNodeMissing}
      - eval_time: 10m
        alertname: RaftkvNodeMissing
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv-dead}
            exp_annotations: {summary: "raftkv-dead: a node is down, and is not among the targets"}
          - exp_labels: {severity: page, job: raftkv-all}
            exp_annotations: {summary: "raftkv-all: a node is down, and is not among the targets"}
          - exp_labels: {severity: page, job: raftkv-old}
            exp_annotations: {summary: "raftkv-old: a node is down, and is not among the targets"}

  - name: a leader is not scraped, and then it dies; another one leads and cannot serve
    interval: 30s
    input_series:
      - {series: 'raftkv_raft_leader{job="raftkv", group="1", node="n1"}', values: '0x20'}
      - {series: 'raftkv_raft_role{job="raftkv", group="1", node="n1", role="follower"}', values: '1x20'}
      - {series: 'raftkv_raft_leader_known{job="raftkv", group="1", node="n1"}', values: '1x9 0x10'}
      - {series: 'raftkv_raft_leader_known{job="raftkv", group="2", node="n1"}', values: '1x20'}
      - {series: 'raftkv_raft_leader{job="raftkv", group="2", node="n1"}', values: '0x20'}
      - {series: 'raftkv_raft_leader{job="raftkv", group="2", node="n2"}', values: '0x20'}
      - {series: 'raftkv_raft_role{job="raftkv", group="2", node="n1", role="follower"}', values: '1x20'}
      - {series: 'raftkv_raft_role{job="raftkv", group="2", node="n2", role="leader"}', values: '1x20'}
    alert_rule_test:
      - eval_time: 4m
        alertname: RaftkvGroupWithoutLeader
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv, group: "2"}
            exp_annotations:
              summary: "raftkv: group 2 has no leader, so its keys can neither be read nor written"
      - eval_time: 7m
        alertname: RaftkvGroupWithoutLeader
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv, group: "1"}
            exp_annotations:
              summary: "raftkv: group 1 has no leader, so its keys can neither be read nor written"
          - exp_labels: {severity: page, job: raftkv, group: "2"}
            exp_annotations:
              summary: "raftkv: group 2 has no leader, so its keys can neither be read nor written"

  - name: sick nodes, and an upgrade that was never finished
    interval: 1m
    input_series:
      - {series: 'raftkv_unhealthy{job="raftkv", node="n1", condition="uncommitted"}', values: '1x5'}
      - {series: 'raftkv_unhealthy{job="raftkv", node="n2", condition="cut_link"}', values: '1x5'}
      - {series: 'raftkv_unhealthy{job="raftkv", node="n3", condition="cut_link"}', values: '0x5'}
      - {series: 'raftkv_feature_levels_behind{job="raftkv", node="n1", group="0"}', values: '1x1500'}
    alert_rule_test:
      - eval_time: 3m
        alertname: RaftkvGroupCannotCommit
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv, node: n1, condition: uncommitted}
            exp_annotations:
              summary: "raftkv: n1 leads a group that commits no writes"
      - eval_time: 3m
        alertname: RaftkvNodeUnhealthy
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv, node: n2, condition: cut_link}
            exp_annotations:
              summary: "raftkv: n2 has the condition cut_link"
      - eval_time: 25h
        alertname: RaftkvVersionsDiffer
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv}
            exp_annotations:
              summary: "raftkv: an upgrade has not been finished for a day"

  - name: limits that only some nodes have
    interval: 1m
    input_series:
      - {series: 'raftkv_memory_state_bytes{job="raftkv", node="n1"}', values: '95x10'}
      - {series: 'raftkv_memory_limit_bytes{job="raftkv", node="n1"}', values: '100x10'}
      - {series: 'raftkv_memory_state_bytes{job="raftkv", node="n2"}', values: '95x10'}
      - {series: 'raftkv_memory_limit_bytes{job="raftkv", node="n2"}', values: '0x10'}
      - {series: 'raftkv_memory_state_bytes{job="cache", node="n3"}', values: '95x10'}
      - {series: 'raftkv_memory_limit_bytes{job="cache", node="n3"}', values: '100x10'}
      - {series: 'raftkv_evicted_keys_total{job="cache", group="1", node="n4"}', values: '0+5x10'}
      - {series: 'raftkv_writes_refused{job="raftkv", node="n1"}', values: '0x10'}
      - {series: 'raftkv_writes_refused{job="raftkv", node="n2"}', values: '1x10'}
      - {series: 'raftkv_certificate_days_left{job="raftkv", node="n1"}', values: '13x10'}
      - {series: 'raftkv_certificate_days_left{job="raftkv", node="n2"}', values: '700x10'}
    alert_rule_test:
      - eval_time: 6m
        alertname: RaftkvMemoryNearlyFull
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv, node: n1}
            exp_annotations:
              summary: "raftkv: n1 has used 90% of its memory limit; beyond it writes get OOM"
      - eval_time: 6m
        alertname: RaftkvWritesRefused
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv, node: n2}
            exp_annotations:
              summary: "raftkv: n2 refuses writes"
      - eval_time: 6m
        alertname: RaftkvCertificateEnds
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv, node: n1}
            exp_annotations:
              summary: "raftkv: the certificate of n1 ends in 13 days"

  - name: a replica lags, and a disk is slow
    interval: 1m
    input_series:
      - {series: 'raftkv_raft_commit_index{job="raftkv", group="1", node="n1"}', values: '50000x20'}
      - {series: 'raftkv_raft_commit_index{job="raftkv", group="1", node="n2"}', values: '100x20'}
      - {series: 'raftkv_raft_applied_index{job="raftkv", group="1", node="n1"}', values: '50000x20'}
      - {series: 'raftkv_raft_applied_index{job="raftkv", group="1", node="n2"}', values: '100x20'}
      - {series: 'raftkv_log_fsync_seconds_bucket{job="raftkv", group="1", node="n1", le="0.1024"}', values: '0+90x20'}
      - {series: 'raftkv_log_fsync_seconds_bucket{job="raftkv", group="1", node="n1", le="0.2048"}', values: '0+100x20'}
      - {series: 'raftkv_log_fsync_seconds_bucket{job="raftkv", group="1", node="n1", le="+Inf"}', values: '0+100x20'}
      - {series: 'raftkv_log_fsync_seconds_bucket{job="raftkv", group="1", node="n2", le="0.0512"}', values: '0+100x20'}
      - {series: 'raftkv_log_fsync_seconds_bucket{job="raftkv", group="1", node="n2", le="0.1024"}', values: '0+100x20'}
      - {series: 'raftkv_log_fsync_seconds_bucket{job="raftkv", group="1", node="n2", le="+Inf"}', values: '0+100x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: RaftkvReplicaBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv, group: "1", node: n2}
            exp_annotations:
              summary: "raftkv: n2 lags 49900 entries behind in group 1"
      - eval_time: 16m
        alertname: RaftkvSlowDisk
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv, node: n1}
            exp_annotations:
              summary: "raftkv: one fsync in a hundred takes 194.6ms on n1"

  - name: leaders change, clients are refused or get no outcome, versions differ, a disk fills up
    interval: 1m
    input_series:
      - {series: 'raftkv_leadership_changes_total{job="raftkv", group="1", node="n1", to="leader"}', values: '0+1x1600'}
      - {series: 'raftkv_leadership_changes_total{job="raftkv", group="2", node="n1", to="leader"}', values: '1x1600'}
      - {series: 'raftkv_clients_rejected_total{job="raftkv", node="n1"}', values: '0+1x1600'}
      - {series: 'raftkv_commands_total{job="raftkv", node="n1", command="set", outcome="uncertain"}', values: '0+60x1600'}
      - {series: 'raftkv_build_info{job="raftkv", node="n1", version="1"}', values: '1x1600'}
      - {series: 'raftkv_build_info{job="raftkv", node="n2", version="2"}', values: '1x1600'}
      - {series: 'raftkv_disk_free_bytes{job="raftkv", node="n1"}', values: '100000000000-60000000x1600'}
      - {series: 'raftkv_disk_free_bytes{job="raftkv", node="n2"}', values: '100000000000x1600'}
    alert_rule_test:
      - eval_time: 30m
        alertname: RaftkvLeadersChangeOften
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv, group: "1"}
            exp_annotations:
              summary: "raftkv: group 1 has had 15 leaders in 15 minutes"
      - eval_time: 30m
        alertname: RaftkvClientsRefused
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv, node: n1}
            exp_annotations:
              summary: "raftkv: n1 refuses connections, since it has too many"
      - eval_time: 30m
        alertname: RaftkvUncertainWrites
        exp_alerts:
          - exp_labels: {severity: page, job: raftkv}
            exp_annotations:
              summary: "raftkv: clients are told again and again that nobody knows whether their writes were done"
      - {eval_time: 23h, alertname: RaftkvVersionsDiffer}
      - eval_time: 25h
        alertname: RaftkvVersionsDiffer
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv}
            exp_annotations:
              summary: "raftkv: an upgrade has not been finished for a day"
      - {eval_time: 10h, alertname: RaftkvDiskFillsUp}
      - eval_time: 24h
        alertname: RaftkvDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: ticket, job: raftkv, node: n1}
            exp_annotations:
              summary: "raftkv: the disk of n1 will be full within six hours"
