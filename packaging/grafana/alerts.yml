# Prometheus alerts for Godwit. The description of each alert says what to do.
# Scrape every server: http://SERVER:9000/-/metrics
# If you scrape several clusters, give the targets of each a label "cluster". In Kubernetes,
# the labels "namespace" and "service" already tell them apart.
groups:
  - name: godwit
    rules:
      - alert: GodwitServerDown
        expr: up{job="godwit"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            Check the process and the machine. See "Lose a drive or a server" in
            docs/operate/FAILURES.md.
      - alert: GodwitNotReady
        expr: godwit_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is running but cannot serve requests"
          description: >-
            The server cannot reach a majority of the voters, has a wrong clock, or was
            removed from the cluster. The server's log gives the cause.
      - alert: GodwitCritical
        expr: godwit_findings{severity="critical"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports that requests fail at every server"
          description: >-
            `godwit status` names the cause and its remedy, and docs/reference/FINDINGS.md
            explains each finding.
      - alert: GodwitAlarm
        expr: godwit_alarms > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has raised {{ $value }} alarms"
          description: >-
            The server keeps data or refuses access because something does not fit.
            `godwit status` says what to do, and docs/reference/ALARMS.md explains each alarm.
      - alert: GodwitNoLeader
        expr: godwit_catalogue_leader_known == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows of no leader, so reads and writes fail"
          description: >-
            Bring the missing voters back, or repair the network between them. If they are
            permanently lost, run godwit diagnose (docs/operate/RECOVER.md).
      - alert: GodwitServersSilent
        expr: max(godwit_cluster_servers_silent) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} servers of the cluster are unreachable"
          description: >-
            If the servers that `godwit status` names are running, check the network.
      - alert: GodwitCatalogueBehind
        expr: >-
          max by (job, cluster, namespace, service)
          (godwit_catalogue_applied_index unless godwit_cluster_servers == 0)
          - on (job, cluster, namespace, service) group_right ()
          (godwit_catalogue_applied_index unless godwit_cluster_servers == 0) > 20000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind"
          description: >-
            The server's catalogue lags, because the network or the disk of DATA/meta is
            slow. If the server does not catch up, stop it and run `godwit catalogue
            rejoin`.
      - alert: GodwitCatalogueSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, le)
          (rate(godwit_catalogue_commit_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "a change through {{ $labels.instance }} takes {{ $value }} s to commit"
          description: >-
            All writes are delayed by a slow DATA/meta disk, a slow network between
            voters, or too many catalogue changes.
      - alert: GodwitCatalogueFull
        expr: godwit_catalogue_full > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no free space for its catalogue, or cannot write there"
          description: >-
            Free some space on the disk of DATA/meta, or remount that disk for writing.
      - alert: GodwitDriveFailed
        expr: godwit_drive_up == 0 and godwit_drive_full == 0 unless godwit_drive_removed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the drive at position {{ $labels.drive }} (from 0) of {{ $labels.instance }} has failed"
          description: >-
            `godwit status` shows the reason. Mount a new disk with an empty folder at that
            drive's path (docs/operate/FAILURES.md).
      - alert: GodwitDriveFull
        expr: godwit_drive_full == 1 unless godwit_drive_removed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the drive at position {{ $labels.drive }} (from 0) of {{ $labels.instance }} takes no more shards"
          description: >-
            Add a drive or a server.
      - alert: GodwitDriveFillsUp
        expr: godwit_drive_free_bytes / godwit_drive_size_bytes < 0.1 unless godwit_drive_removed == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the drive at position {{ $labels.drive }} (from 0) of {{ $labels.instance }} has {{ $value | humanizePercentage }} free"
          description: >-
            Add a drive or a server.
      - alert: GodwitDriveFullInAWeek
        expr: >-
          predict_linear(godwit_drive_free_bytes[6h], 7 * 86400) < 0 and godwit_drive_size_bytes > 0
          unless godwit_drive_removed == 1
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "the drive at position {{ $labels.drive }} (from 0) of {{ $labels.instance }} will be full in a week at the current rate"
          description: >-
            Add a drive or a server.
      - alert: GodwitCorruptBlocks
        expr: increase(godwit_drive_corrupt_blocks_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "the drive at position {{ $labels.drive }} (from 0) of {{ $labels.instance }} returned damaged blocks, which are being rebuilt"
          description: >-
            Clients never receive damaged data. If the alert recurs, drain the drive and
            replace it. Take its number from `godwit status` of that server, which lists the
            drives by their position.
      - alert: GodwitScrubLate
        expr: godwit_drive_scrub_age_seconds > 90 * 86400 unless godwit_drive_removed == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the drive at position {{ $labels.drive }} (from 0) of {{ $labels.instance }} has not been fully scrubbed for {{ $value | humanizeDuration }}"
          description: >-
            The drive is so slow or busy that no scrub has finished in 90 days. Reduce its
            load or replace it.
      - alert: GodwitChunksLost
        expr: godwit_chunks_lost > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} chunks that cannot be read: too many shards are gone"
          description: >-
            Bring the missing drives and servers back. If that is impossible, see "Lose a
            drive or a server" in docs/operate/FAILURES.md.
      - alert: GodwitRepairStands
        expr: godwit_repairs_waiting > 0 and increase(godwit_shards_repaired_total[30m]) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} shards to rebuild but makes no progress"
          description: >-
            Check with `godwit status` that enough drives are up.
      - alert: GodwitNowhereToGo
        expr: max(godwit_slots_homeless) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} placement group slots must move, but no drive can take them"
          description: >-
            Too few zones, servers or drives have free space for the erasure code. Add
            capacity.
      - alert: GodwitClockWrong
        expr: godwit_clock_wrong > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }}, or the store's time, is wrong"
          description: >-
            See "A wrong clock" in docs/operate/TROUBLESHOOT.md.
      - alert: GodwitErrors
        expr: >-
          sum by (instance) (rate(godwit_requests_total{outcome="server_error"}[5m]))
          > 0.01 * sum by (instance) (rate(godwit_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers more than 1% of requests with 5xx"
          description: >-
            The server's log has each failed request and its reason. Search for
            `level=warn msg=request`.
      - alert: GodwitEventsNotTaken
        expr: max(godwit_event_targets_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} event targets are not accepting events"
          description: >-
            `godwit event ls` names the target and the reason. The target's events are
            queued meanwhile.
      - alert: GodwitEventsRefused
        expr: sum(godwit_events_refused) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} events were refused as invalid, and set aside"
          description: >-
            `godwit event ls` names the target. See "Refused events" in docs/operate/EVENTS.md.
      - alert: GodwitEventsLost
        # The leader reports the total, so a new leader's rise from 0 is no loss.
        expr: >-
          max by (job, cluster, namespace, service) (godwit_events_lost)
          - max by (job, cluster, namespace, service) (max_over_time(godwit_events_lost[10m] offset 10m)) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} events were dropped because their target's queue was full"
          description: >-
            Make the target faster, or raise its `--room`.
      - alert: GodwitLinkLate
        expr: max(godwit_link_oldest_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "replication to another store is {{ $value }} s behind"
          description: >-
            `godwit link ls` shows the reason. Godwit keeps trying. See docs/operate/LINKS.md.
      - alert: GodwitLinkRefused
        expr: max(godwit_link_failed) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} changes are refused by another store (godwit link ls)"
          description: >-
            `godwit link ls` shows the reason. Godwit keeps trying. See docs/operate/LINKS.md.
      - alert: GodwitLinkDiffers
        expr: max(godwit_link_different) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a check has left {{ $value }} versions missing or different at another store"
          description: >-
            The server's log names them. See "What a check leaves to you" in docs/reference/REPLICATION.md.
      - alert: GodwitSiteUnsettled
        expr: max(godwit_site_unsettled) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "users or settings differ between the sites of a group (godwit site ls)"
          description: >-
            `godwit site ls` names the site that is failing or unreachable.
      - alert: GodwitRemoteLostData
        expr: max(godwit_away_missing) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "a remote has lost or damaged {{ $value }} objects or parts (godwit class ls)"
          description: >-
            `godwit explain --lost` names the objects. See docs/operate/CLASSES.md.
      - alert: GodwitCatalogueCopyBehind
        expr: max(godwit_catalogue_copy_age_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the continuous catalogue backup is {{ $value | humanizeDuration }} behind"
          description: >-
            `godwit status` shows the reason. See docs/operate/CONTINUOUS.md.
      - alert: GodwitMoveFailing
        expr: max(godwit_move_failed) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "a move from another store has {{ $value }} failures (godwit move status)"
          description: >-
            `godwit move status` shows the reasons. See docs/start/MOVE.md.
      - alert: GodwitLimitNear
        expr: max(godwit_limit_warnings) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} buckets or accounts are near their limit (godwit limit ls)"
          description: >-
            `godwit limit ls` names the bucket or account. Delete objects or raise the
            limit. See docs/operate/LIMITS.md.
      - alert: GodwitDevicesOverdue
        expr: max(godwit_devices_overdue) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} devices have been silent for longer than usual (godwit edge ls)"
          description: >-
            `godwit edge ls` names the silent devices.
      - alert: GodwitMemoryShort
        expr: godwit_pool_used_bytes > 0.7 * godwit_pool_budget_bytes
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "uploads to {{ $labels.instance }} wait for memory"
          description: >-
            Raise `--memory` or add a server.
