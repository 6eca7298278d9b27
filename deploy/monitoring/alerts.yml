# Alert rules for Prometheus. docs/reference/METRICS.md says what each alert means, and `runbook` where its steps
# are.
# A parliament is all priests with the same `job` and `namespace`. A priest is known by its metrics of the last
# day, so other programs may share its job. If the job's name has `paxon` in it, each target counts as a priest.
groups:
  - name: paxon
    rules:
      - alert: PaxonNoPresident
        # A pod without an address is no target, so `up` ends when all priests are evicted.
        # A job that has only learners has no president.
        expr: >-
          group by (job, namespace) (
            last_over_time(up{job=~".*paxon.*"}[1d])
            or (last_over_time(paxon_presides[1d]) unless last_over_time(paxon_has_seat[1d]) == 0)
          ) unless on (job, namespace) paxon_presides == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "No priest of {{ $labels.job }} presides, so no write can pass."
          runbook: docs/operations/RUNBOOK.md#no-majority
      - alert: PaxonSeatAbsent
        expr: max by (job, namespace) (paxon_seats - paxon_seats_present > 0 and paxon_presides == 1)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The president of {{ $labels.job }} misses {{ $value }} of its seats."
          runbook: docs/operations/RUNBOOK.md#a-priest-is-down
      - alert: PaxonPriestDown
        expr: >-
          (up{job=~".*paxon.*"} == 0 or (up == 0 and on (job, namespace, instance) last_over_time(paxon_presides[1d])))
          unless on (job, namespace, instance) last_over_time(paxon_has_seat[1d]) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The priest at {{ $labels.instance }} cannot be scraped."
          runbook: docs/operations/RUNBOOK.md#a-priest-is-down
      - alert: PaxonPriestNotReady
        expr: paxon_ready == 0 and paxon_has_seat == 1 and on (job, namespace) paxon_presides == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The priest at {{ $labels.instance }} lags, has no vote or does not hear the president."
          runbook: docs/operations/RUNBOOK.md#a-priest-is-not-ready
      - alert: PaxonRollChangeWaits
        expr: max by (job, namespace) (paxon_roll_change_waits + paxon_roll_unsettled > 0 and paxon_presides == 1)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A change of the roll of {{ $labels.job }} has not ended in 10 minutes."
          runbook: docs/operations/RUNBOOK.md#a-change-of-the-roll-waits
      - alert: PaxonFrequentElections
        expr: max by (job, namespace) (increase(paxon_president_changes_total[15m])) > 4
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had more than four elections in 15 minutes."
          runbook: docs/operations/RUNBOOK.md#frequent-elections-or-stalls
      - alert: PaxonPriestStalls
        expr: increase(paxon_loop_stall_seconds_sum[5m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "The priest at {{ $labels.instance }} stood still for {{ $value | humanizeDuration }} in 5 minutes."
          runbook: docs/operations/RUNBOOK.md#frequent-elections-or-stalls
      - alert: PaxonWritesSlow
        # `for` is longer than the window, so the slow writes of one election do not fire it.
        expr: histogram_quantile(0.99, sum by (job, namespace, le) (rate(paxon_write_seconds_bucket[3m]))) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred writes of {{ $labels.job }} takes {{ $value | humanizeDuration }} or more."
          runbook: docs/operations/RUNBOOK.md#slow-writes
      - alert: PaxonDiskSlow
        expr: histogram_quantile(0.99, rate(paxon_sync_seconds_bucket[5m])) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred syncs at {{ $labels.instance }} takes {{ $value | humanizeDuration }} or more."
          runbook: docs/operations/RUNBOOK.md#a-slow-or-hung-disk
      - alert: PaxonDiskHangs
        expr: paxon_sync_pending_seconds > 10
        labels: { severity: critical }
        annotations:
          summary: "A sync at {{ $labels.instance }} has not ended in {{ $value | humanizeDuration }}."
          runbook: docs/operations/RUNBOOK.md#a-slow-or-hung-disk
      - alert: PaxonDiskNearlyFull
        expr: paxon_disk_free_bytes < 268435456 + paxon_snapshot_bytes
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk at {{ $labels.instance }} has {{ $value | humanize1024 }}B left."
          runbook: docs/operations/RUNBOOK.md#a-full-disk
      - alert: PaxonStoreNearlyFull
        expr: max by (job, namespace) (paxon_store_used_ratio) >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.job }} is {{ $value | humanizePercentage }} full."
          runbook: docs/operations/RUNBOOK.md#a-full-store
      - alert: PaxonPrefixNearlyFull
        expr: max by (job, namespace) (paxon_prefix_used_ratio) >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A prefix of {{ $labels.job }} has reached {{ $value | humanizePercentage }} of its limit."
          runbook: docs/operations/RUNBOOK.md#a-full-prefix
      - alert: PaxonIdempotencyKeysNearlyFull
        expr: max by (job, namespace) (paxon_idempotency_used_ratio) >= 0.8
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "A caller of {{ $labels.job }} has used {{ $value | humanizePercentage }} of its room for idempotency keys."
          runbook: docs/operations/RUNBOOK.md#no-room-for-idempotency-keys
      # The next two need priests with --team-metrics.
      - alert: PaxonTeamPrefixNearlyFull
        expr: max by (job, namespace, account, prefix) (paxon_team_quota_used_ratio) >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The prefix {{ printf "%q" $labels.prefix }} of the account {{ $labels.account }} has reached {{ $value | humanizePercentage }} of its quota.'
          runbook: docs/operations/RUNBOOK.md#a-full-prefix
      - alert: PaxonTeamLimited
        expr: >-
          sum by (job, namespace, account) (rate(paxon_team_limited_total[1m]) or irate(paxon_team_limited_total[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The account {{ $labels.account }} of {{ $labels.job }} has been slowed by its limit for 10 minutes."
          runbook: docs/operations/RUNBOOK.md#a-team-is-limited
      - alert: PaxonLawSilent
        expr: paxon_law_answers == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The law at {{ $labels.instance }} differs from the others, and answers no citizen."
          runbook: docs/operations/RUNBOOK.md#a-law-differs
      - alert: PaxonLawPaused
        expr: min by (job, namespace) (paxon_law_paused) == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The law of {{ $labels.job }} is paused, so no command passes."
          runbook: docs/operations/RUNBOOK.md#a-law-differs
      - alert: PaxonRefusingLoad
        # A minute may have only one scrape, and then the last two count. A longer `rate` would fire after one refusal.
        expr: >-
          sum by (job, namespace, code) (
            rate(paxon_refused_total{code=~"OVERLOADED|DISK_FULL"}[1m])
            or irate(paxon_refused_total{code=~"OVERLOADED|DISK_FULL"}[5m])
          ) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} keeps refusing requests with {{ $labels.code }}."
          runbook: docs/operations/RUNBOOK.md#too-much-load
      - alert: PaxonBackupOld
        # A parliament that has never been backed up does not have this metric.
        expr: min by (job, namespace) (paxon_backup_age_seconds) > 26 * 3600
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old."
          runbook: docs/operations/RUNBOOK.md#an-old-backup
      - alert: PaxonStandbyLags
        # Only a president with --standby has this metric.
        expr: max by (job, namespace) (paxon_standby_lag_seconds) > 30
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The standby of {{ $labels.job }} is absent or over 30 s behind, so the second site lacks writes."
          runbook: docs/operations/RUNBOOK.md#the-standby-lags
      - alert: PaxonCertificateEnds
        expr: paxon_certificate_end_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate at {{ $labels.instance }} has {{ $value | humanizeDuration }} left."
          runbook: docs/operations/RUNBOOK.md#a-certificate-expires
      - alert: PaxonMemoryTooSmall
        expr: paxon_memory_too_small == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The priest at {{ $labels.instance }} may run out of memory before the store is full."
          runbook: docs/operations/RUNBOOK.md#too-little-memory
      - alert: PaxonFilesUnusable
        expr: paxon_files_unusable == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The priest at {{ $labels.instance }} cannot use a file that its next start needs."
          runbook: docs/operations/RUNBOOK.md#an-unusable-charter
