# The chart replaces SELECTOR with the label matchers of its release.
groups:
  - name: rejoin
    rules:
      - alert: RejoinNodeDown
        expr: up{SELECTOR} == 0 or absent(up{SELECTOR})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node does not respond to scrapes.
          description: Check the status and log of the pod {{ $labels.pod }}.
      - alert: RejoinStateDiverged
        expr: rejoin_divergences_total{SELECTOR} > 0
        labels: {severity: critical}
        annotations:
          summary: Two nodes have applied the same writes but differ in state.
          description: Keep the volumes of {{ $labels.pod }} and its peer, and report a bug.
      - alert: RejoinStorageFailing
        expr: rejoin_storage_write_error{SELECTOR} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Writes to the store are failing.
          description: Enlarge or repair the volume of {{ $labels.pod }}. A restart loses its pending commits.
      - alert: RejoinStorageStalled
        expr: rejoin_storage_unwritten_seconds{SELECTOR} > 30
        labels: {severity: critical}
        annotations:
          summary: A commit has waited more than 30 s for the disk.
          description: Check the volume of {{ $labels.pod }} for a hang.
      - alert: RejoinStoreQuarantined
        expr: rejoin_storage_set_aside{SELECTOR} == 1
        labels: {severity: warning}
        annotations:
          summary: A store was damaged and has been quarantined.
          description: Examine the store of {{ $labels.pod }} with rejoin inspect, and replace its volume.
      - alert: RejoinPeerUnreachable
        expr: rejoin_peer_up{SELECTOR} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node cannot reach a peer.
          description: Check that {{ $labels.peer }} is running and that {{ $labels.pod }} can reach it.
      - alert: RejoinPeerBehind
        expr: rejoin_peer_behind_seconds{SELECTOR} > 600 and on (pod, peer) rejoin_peer_up{SELECTOR} == 1
        labels: {severity: warning}
        annotations:
          summary: A reachable peer has been missing writes for 10 minutes.
          description: Look for a slow link from {{ $labels.pod }} to {{ $labels.peer }}, or a hung disk there.
      - alert: RejoinWritesNotExclusive
        expr: increase(rejoin_nonexclusive_writes_total{SELECTOR}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} ran exclusive writes without the owner of their space."
          description: A lock or job may have been granted twice. Reconnect the owner, or replace it.
      - alert: RejoinClockAhead
        expr: increase(rejoin_times_ahead_total{SELECTOR}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: A node receives timestamps from the future.
          description: Run rejoin health in {{ $labels.pod }}, and correct the clock that it names.
      - alert: RejoinMalformedMessages
        expr: increase(rejoin_messages_malformed_total{SELECTOR}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: A node receives messages that violate the protocol.
          description: Look for malformed_message in the log of {{ $labels.pod }}.
      - alert: RejoinUnhealthy
        expr: rejoin_unhealthy{SELECTOR} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A health check is failing.
          description: Run rejoin health in {{ $labels.pod }}.
      - alert: RejoinBackupFailing
        expr: rejoin_backup_consecutive_failures{SELECTOR} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Backups are failing.
          description: Run rejoin health in {{ $labels.pod }} to see the cause.
      - alert: RejoinBackupOverdue
        expr: rejoin_backup_age_seconds{SELECTOR} > 3 * rejoin_backup_interval_seconds{SELECTOR}
        labels: {severity: critical}
        annotations:
          summary: The last backup is older than three intervals.
          description: Run rejoin health in {{ $labels.pod }} to see the cause.
