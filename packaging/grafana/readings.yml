# Prometheus alerts for the readings of devices. Scrape `godwit readings --serve` as the job
# "godwit-readings", and put your own limits into the first rules (docs/operate/LIVE.md).
groups:
  - name: godwit-readings
    rules:
      # Write a rule like these for each limit. A member without one never alerts.
      - record: member:godwit_reading:upper_limit
        labels: {member: temperature}
        expr: vector(80)
      - record: member:godwit_reading:lower_limit
        labels: {member: temperature}
        expr: vector(-40)
      # After so many seconds a device is silent, and its values meet no limit.
      - record: godwit_reading:silence_seconds
        expr: vector(900)

      - alert: GodwitReadingAboveLimit
        expr: >-
          godwit_reading > on (member) group_left () member:godwit_reading:upper_limit
          and time() - godwit_reading_timestamp_seconds <= scalar(godwit_reading:silence_seconds)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.device }} is {{ $value }}, which is above its limit"
          description: The page of `godwit readings --serve` shows how the value came about.
      - alert: GodwitReadingBelowLimit
        expr: >-
          godwit_reading < on (member) group_left () member:godwit_reading:lower_limit
          and time() - godwit_reading_timestamp_seconds <= scalar(godwit_reading:silence_seconds)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.device }} is {{ $value }}, which is below its limit"
          description: The page of `godwit readings --serve` shows how the value came about.
      # A device that has just lost its link may show only the older values of the archive.
      - alert: GodwitReadingsSilent
        expr: >-
          time() - max without (key, member) (godwit_reading_timestamp_seconds)
          > scalar(godwit_reading:silence_seconds)
          and ignoring (device) godwit_readings_following == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.device }} has sent no reading for {{ $value | humanizeDuration }}"
          description: Check the device's link, its clock, and the program that makes its readings.
      - alert: GodwitReadingsNotFollowed
        expr: up{job="godwit-readings"} == 0 or godwit_readings_following == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} gets no readings, so no limit is watched"
          description: >-
            Check that `godwit readings --serve` runs, and that it reaches the store. Its
            messages give the cause.
      - alert: GodwitReadingsLeftOut
        expr: increase(godwit_readings_left_out_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} leaves out values, so their limits are not watched"
          description: Its page names the bound that it has met, and what to do.
