# Prometheus alerts for Godwit. Each has its runbook in docs/OPERATE.md,
# "Alerts". Scrape every server: http://SERVER:9000/-/metrics
groups:
  - name: godwit
    rules:
      - alert: GodwitServerDown
        expr: up{job="godwit"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
      - alert: GodwitNotReady
        expr: godwit_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is running but cannot serve requests"
      - alert: GodwitNoLeader
        expr: godwit_catalogue_leader_known == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows of no leader: nothing can be written"
      - alert: GodwitServersSilent
        expr: max(godwit_cluster_servers_silent) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} servers of the cluster are unreachable"
      - alert: GodwitCatalogueBehind
        expr: max(godwit_catalogue_applied_index) - godwit_catalogue_applied_index > 20000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind"
      - alert: GodwitCatalogueSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, le)
          (rate(godwit_catalogue_commit_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "a change through {{ $labels.instance }} takes {{ $value }} s to commit"
      - alert: GodwitCatalogueFull
        expr: godwit_catalogue_full > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no room for its catalogue, or cannot write there"
      - alert: GodwitDriveFailed
        expr: godwit_drive_up == 0 and godwit_drive_full == 0 unless godwit_drive_removed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "drive {{ $labels.drive }} of {{ $labels.instance }} has failed"
      - alert: GodwitDriveFull
        expr: godwit_drive_full == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "drive {{ $labels.drive }} of {{ $labels.instance }} takes no more shards"
      - alert: GodwitDriveFillsUp
        expr: godwit_drive_free_bytes / godwit_drive_size_bytes < 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "drive {{ $labels.drive }} of {{ $labels.instance }} has {{ $value | humanizePercentage }} free"
      - alert: GodwitDriveFullInAWeek
        expr: predict_linear(godwit_drive_free_bytes[6h], 7 * 86400) < 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "drive {{ $labels.drive }} of {{ $labels.instance }} will be full in a week at the current rate"
      - alert: GodwitCorruptBlocks
        expr: increase(godwit_drive_corrupt_blocks_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "drive {{ $labels.drive }} of {{ $labels.instance }} returned damaged blocks, which are being rebuilt"
      - alert: GodwitScrubLate
        expr: godwit_drive_scrub_age_seconds > 90 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "drive {{ $labels.drive }} of {{ $labels.instance }} has not been fully scrubbed for {{ $value | humanizeDuration }}"
      - alert: GodwitChunksLost
        expr: godwit_chunks_lost > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} chunks that cannot be read: too many shards are gone"
      - alert: GodwitRepairStands
        expr: godwit_repairs_waiting > 0 and increase(godwit_shards_repaired_total[30m]) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} shards to rebuild but makes no progress"
      - alert: GodwitNowhereToGo
        expr: max(godwit_slots_homeless) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} placement group slots must move, but no drive can take them"
      - alert: GodwitClockWrong
        expr: godwit_clock_wrong > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }}, or the store's time, is wrong"
      - alert: GodwitErrors
        expr: >-
          sum by (instance) (rate(godwit_requests_total{outcome="server_error"}[5m]))
          > 0.01 * sum by (instance) (rate(godwit_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers more than 1% of requests with 5xx"
      - alert: GodwitEventsNotTaken
        expr: max(godwit_event_targets_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} event targets are not accepting events"
      - alert: GodwitEventsLost
        expr: delta(godwit_events_lost[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} events were dropped because their target's queue was full"
      - alert: GodwitLinkLate
        expr: max(godwit_link_oldest_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "replication to another store is {{ $value }} s behind"
      - alert: GodwitLinkRefused
        expr: max(godwit_link_failed) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} changes are refused by another store (godwit link ls)"
      - alert: GodwitSiteUnsettled
        expr: max(godwit_site_unsettled) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "users or settings differ between the sites of a group (godwit site ls)"
      - alert: GodwitRemoteLostData
        expr: max(godwit_away_missing) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "a remote has lost {{ $value }} objects or parts (godwit class ls)"
      - alert: GodwitMoveFailing
        expr: max(godwit_move_failed) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "a move from another store has {{ $value }} failures (godwit move status)"
      - alert: GodwitLimitNear
        expr: max(godwit_limit_warnings) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} buckets or accounts are near their limit (godwit limit ls)"
      - alert: GodwitDevicesOverdue
        expr: max(godwit_devices_overdue) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} devices have been silent for longer than usual (godwit edge ls)"
      - alert: GodwitMemoryShort
        expr: godwit_pool_used_bytes > 0.95 * godwit_pool_budget_bytes
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "uploads to {{ $labels.instance }} wait for memory"
