# promtool test rules shoal.rules.test.yml
rule_files: [shoal.rules.yml]
evaluation_interval: 15s
tests:
  - name: a trouble fires once it is due, goes on under the next leader, and ends
    interval: 15s
    input_series:
      - series: shoal_trouble_due{job="shoal", instance="a", id="crash-loop/s1", kind="crash-loop", severity="critical", subject="web"}
        values: 0 0 1 1 1 stale
      - series: shoal_trouble_due{job="shoal", instance="b", id="crash-loop/s1", kind="crash-loop", severity="critical", subject="web"}
        values: _x7 1 1 1 stale
    alert_rule_test:
      - { eval_time: 15s, alertname: ShoalTrouble, exp_alerts: [] }
      - eval_time: 30s
        alertname: ShoalTrouble
        exp_alerts: &crash
          - exp_labels: { job: shoal, id: crash-loop/s1, kind: crash-loop, severity: critical, subject: web }
            exp_annotations:
              summary: "crash-loop: web"
              description: '"shoal status" on a manager has the cause and the remedy.'
      - { eval_time: 90s, alertname: ShoalTrouble, exp_alerts: *crash }
      - { eval_time: 105s, alertname: ShoalTrouble, exp_alerts: *crash }
      - { eval_time: 4m, alertname: ShoalTrouble, exp_alerts: [] }

  - name: an election is no alert, and a lost quorum is one for its cluster alone
    interval: 15s
    input_series:
      - { series: 'up{job="shoal", instance="a"}', values: 1x40 }
      - { series: 'up{job="shoal", instance="b"}', values: 1x11 0x28 }
      - { series: 'shoal_raft_is_leader{job="shoal", instance="a"}', values: 1 1 0x38 }
      - { series: 'shoal_raft_is_leader{job="shoal", instance="b"}', values: 0 0 0 0 1x7 stale }
      - { series: 'up{job="shoal-test", instance="c"}', values: 1x40 }
      - { series: 'shoal_raft_is_leader{job="shoal-test", instance="c"}', values: 1x40 }
    alert_rule_test:
      - { eval_time: 45s, alertname: ShoalNoLeader, exp_alerts: [] }
      - { eval_time: 2m, alertname: ShoalNoLeader, exp_alerts: [] }
      - eval_time: 5m
        alertname: ShoalNoLeader
        exp_alerts:
          - exp_labels: { job: shoal, severity: critical }
            exp_annotations:
              summary: No node of shoal leads the cluster
              description: The quorum is lost, or the leader is not scraped. Run "shoal status" on a manager.
      - { eval_time: 5m, alertname: ShoalUnreachable, exp_alerts: [] }

  - name: the loss of everything is one alert
    interval: 1m
    input_series:
      - { series: 'up{job="shoal", instance="a"}', values: 1 0x30 }
      - { series: 'up{job="shoal", instance="b"}', values: 1 0x30 }
      - { series: 'up{job="other", instance="x"}', values: 0x31 }
    alert_rule_test:
      - eval_time: 25m
        alertname: ShoalUnreachable
        exp_alerts:
          - exp_labels: { job: shoal, severity: critical }
            exp_annotations:
              summary: No node of shoal answers Prometheus
              description: All nodes are down, or the network to them is.
      - { eval_time: 25m, alertname: ShoalNoLeader, exp_alerts: [] }
      - { eval_time: 25m, alertname: ShoalNodeNotScraped, exp_alerts: [] }

  - name: a silent target counts only while no node is down
    interval: 1m
    input_series:
      - { series: 'up{job="shoal", instance="b"}', values: 0x60 }
      - { series: 'shoal_node_ready{job="shoal", instance="a", node="a"}', values: 1x60 }
      - { series: 'shoal_node_ready{job="shoal", instance="a", node="b"}', values: 0x29 1x30 }
    alert_rule_test:
      - { eval_time: 25m, alertname: ShoalNodeNotScraped, exp_alerts: [] }
      - eval_time: 50m
        alertname: ShoalNodeNotScraped
        exp_alerts:
          - exp_labels: { job: shoal, instance: b, severity: warning }
            exp_annotations:
              summary: b does not answer Prometheus, although all nodes are ready
              description: Check its metrics-addr and its firewall, or remove it from the targets.

  - name: a disk that grows past the mark, but not one that rests above it or grows below it
    interval: 1m
    input_series:
      - { series: 'shoal_host_disk_used_ratio{job="shoal", instance="a"}', values: 0.75+0.002x60 }
      - { series: 'shoal_host_disk_used_ratio{job="shoal", instance="b"}', values: 0.85x60 }
      - { series: 'shoal_host_disk_used_ratio{job="shoal", instance="c"}', values: 0.6+0.003x60 }
    alert_rule_test:
      - eval_time: 1h
        alertname: ShoalDiskFillsSoon
        exp_alerts:
          - exp_labels: { job: shoal, instance: a, severity: warning }
            exp_annotations:
              summary: The disk of a will be full within four hours
              description: '"shoal system df" there shows what takes the room.'

  - name: a task's disk that runs out of bytes or inodes, but not one that rests high or grows while it has room
    interval: 1m
    input_series:
      - { series: 'shoal_task_disk_size_bytes{job="shoal", instance="a", mountpoint="/db"}', values: 1000x60 }
      - { series: 'shoal_task_disk_free_bytes{job="shoal", instance="a", mountpoint="/db"}', values: 250-2x60 }
      - { series: 'shoal_task_disk_inodes{job="shoal", instance="a", mountpoint="/mail"}', values: 1000x60 }
      - { series: 'shoal_task_disk_free_inodes{job="shoal", instance="a", mountpoint="/mail"}', values: 250-2x60 }
      - { series: 'shoal_task_disk_size_bytes{job="shoal", instance="a", mountpoint="/films"}', values: 1000x60 }
      - { series: 'shoal_task_disk_free_bytes{job="shoal", instance="a", mountpoint="/films"}', values: 40x60 }
      - { series: 'shoal_task_disk_size_bytes{job="shoal", instance="a", mountpoint="/new"}', values: 1000x60 }
      - { series: 'shoal_task_disk_free_bytes{job="shoal", instance="a", mountpoint="/new"}', values: 900-5x60 }
    alert_rule_test:
      - eval_time: 1h
        alertname: ShoalTaskDiskFillsSoon
        exp_alerts:
          - exp_labels: { job: shoal, instance: a, mountpoint: /db, severity: warning }
            exp_annotations:
              summary: The disk at /db of a will be full within four hours
              description: '"df -h" and "df -i" there show whether it runs out of bytes or of inodes.'
          - exp_labels: { job: shoal, instance: a, mountpoint: /mail, severity: warning }
            exp_annotations:
              summary: The disk at /mail of a will be full within four hours
              description: '"df -h" and "df -i" there show whether it runs out of bytes or of inodes.'

  - name: a network with less than a tenth of its addresses
    interval: 1m
    input_series:
      - { series: 'shoal_network_addresses_used{job="shoal", network="back", subnet="10.0.1.0/24"}', values: 240x20 }
      - { series: 'shoal_network_addresses_free{job="shoal", network="back", subnet="10.0.1.0/24"}', values: 16x20 }
      - { series: 'shoal_network_addresses_used{job="shoal", network="front", subnet="10.0.2.0/24"}', values: 200x20 }
      - { series: 'shoal_network_addresses_free{job="shoal", network="front", subnet="10.0.2.0/24"}', values: 56x20 }
    alert_rule_test:
      - eval_time: 20m
        alertname: ShoalNetworkNearlyFull
        exp_alerts:
          - exp_labels: { job: shoal, network: back, subnet: 10.0.1.0/24, severity: warning }
            exp_annotations:
              summary: The network back has few addresses left
              description: New tasks will stay pending. Replace it by a network with a larger subnet.
