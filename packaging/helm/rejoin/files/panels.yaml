# The panels of the Grafana dashboard, three to a row. The chart replaces SELECTOR with the label
# matchers of its release.
- title: Failing health checks
  expr: rejoin_unhealthy{SELECTOR}
  legend: "{{pod}}"
  unit: short
- title: Members
  expr: max by (life) (rejoin_members{SELECTOR})
  legend: "{{life}}"
  unit: short
- title: Reachable peers
  expr: sum by (pod) (rejoin_peer_up{SELECTOR})
  legend: "{{pod}}"
  unit: short
- title: Local commits
  expr: rate(rejoin_events_committed_total{SELECTOR}[$__rate_interval])
  legend: "{{pod}}"
  unit: ops
- title: Events from peers
  expr: rate(rejoin_events_applied_total{SELECTOR}[$__rate_interval])
  legend: "{{pod}}"
  unit: ops
- title: Writes that a peer is missing
  expr: max by (peer) (rejoin_peer_lag_writes{SELECTOR})
  legend: "{{peer}}"
  unit: short
- title: Mean time of a group commit
  expr: >-
    rate(rejoin_storage_write_seconds_total{SELECTOR}[$__rate_interval])
    / rate(rejoin_storage_commits_total{SELECTOR}[$__rate_interval])
  legend: "{{pod}}"
  unit: s
- title: Store size
  expr: rejoin_storage_file_bytes{SELECTOR}
  legend: "{{pod}}"
  unit: bytes
- title: Tombstones
  expr: max by (space) (rejoin_space_touches{SELECTOR})
  legend: "{{space}}"
  unit: short
- title: Awake spaces
  expr: rejoin_spaces_awake{SELECTOR}
  legend: "{{pod}}"
  unit: short
- title: Dormant spaces
  expr: rejoin_spaces_dormant{SELECTOR}
  legend: "{{pod}}"
  unit: short
- title: Spaces woken
  expr: rate(rejoin_spaces_woken_total{SELECTOR}[$__rate_interval])
  legend: "{{pod}}"
  unit: ops
- title: Traffic to peers
  expr: rate(rejoin_network_sent_bytes_total{SELECTOR}[$__rate_interval])
  legend: "{{pod}}"
  unit: Bps
- title: Denied requests
  expr: sum by (reason) (rate(rejoin_access_refused_total{SELECTOR}[$__rate_interval]))
  legend: "{{reason}}"
  unit: ops
- title: Age of the last backup
  expr: rejoin_backup_age_seconds{SELECTOR}
  legend: "{{pod}}"
  unit: s
