# Alerts for Shoal: see docs/guide/monitoring.md. They expect one scrape job for each cluster, whose name begins with "shoal".
groups:
  - name: shoal
    rules:
      # The leader has judged it already. Looking back a minute bridges a change of the leader.
      - alert: ShoalTrouble
        expr: max by (job, id, kind, severity, subject) (max_over_time(shoal_trouble_due[1m])) == 1
        annotations:
          summary: "{{ $labels.kind }}: {{ $labels.subject }}"
          description: '"shoal status" on a manager has the cause and the remedy.'

      - alert: ShoalNoLeader
        expr: max by (job) (up{job=~"shoal.*"}) == 1 unless max by (job) (shoal_raft_is_leader) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node of {{ $labels.job }} leads the cluster
          description: The quorum is lost, or the leader is not scraped. Run "shoal status" on a manager.

      - alert: ShoalUnreachable
        expr: max by (job) (up{job=~"shoal.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node of {{ $labels.job }} answers Prometheus
          description: All nodes are down, or the network to them is.

      # A node that is down, or a cluster without a leader, has its alert above.
      - alert: ShoalNodeNotScraped
        expr: up{job=~"shoal.*"} == 0 and on (job) min by (job) (shoal_node_ready) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus, although all nodes are ready"
          description: Check its metrics-addr and its firewall, or remove it from the targets.

      # Cleaning keeps a disk between 70 and 80 percent, so only growth above that counts.
      - alert: ShoalDiskFillsSoon
        expr: shoal_host_disk_used_ratio > 0.8 and predict_linear(shoal_host_disk_used_ratio[1h], 4 * 3600) > 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within four hours
          description: '"shoal system df" there shows what takes the room.'

      # Jobs fill and empty such disks, so only growth within the last fifth counts.
      - alert: ShoalTaskDiskFillsSoon
        expr: >-
          (shoal_task_disk_free_bytes / shoal_task_disk_size_bytes < 0.2
          and predict_linear(shoal_task_disk_free_bytes[1h], 4 * 3600) < 0)
          or (shoal_task_disk_free_inodes / shoal_task_disk_inodes < 0.2
          and predict_linear(shoal_task_disk_free_inodes[1h], 4 * 3600) < 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The disk at {{ $labels.mountpoint }} of {{ $labels.instance }} will be full within four hours
          description: '"df -h" and "df -i" there show whether it runs out of bytes or of inodes.'

      - alert: ShoalNetworkNearlyFull
        expr: >-
          max by (job, network, subnet)
          (shoal_network_addresses_used / (shoal_network_addresses_used + shoal_network_addresses_free)) > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The network {{ $labels.network }} has few addresses left
          description: New tasks will stay pending. Replace it by a network with a larger subnet.
