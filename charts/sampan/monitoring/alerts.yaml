# Prometheus alert rules. docs/guides/monitoring.md says what to do about each.
# A critical alert means that clients fail or soon will. A warning can wait for working hours.
groups:
  - name: sampan
    rules:
      # A target is Sampan's if its job is named so, or if it has reported sampan_ready.
      # Container runtimes bypass an agent that is down, so agents have a warning of their own.
      - alert: SampanDown
        expr: |
          (
            up{job=~".*sampan.*"} == 0
            or (up == 0 and on (job, instance) last_over_time(sampan_ready[1d]))
          )
          unless on (job, instance) last_over_time(sampan_agent_blobs[1d])
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus cannot reach {{ $labels.instance }}."
      - alert: SampanNotReady
        expr: sampan_ready == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is running, but not ready."
      - alert: SampanRegistryErrors
        expr: |
          sum by (namespace, job) (rate(sampan_registry_requests_total{status=~"5.."}[5m]))
          / sum by (namespace, job) (rate(sampan_registry_requests_total[5m])) > 0.05
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail."
      - alert: SampanDiskAlmostFull
        expr: sampan_data_free_bytes / sampan_data_size_bytes < 0.15
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left."
      - alert: SampanDiskSlow
        expr: sampan_kv_slow_score >= 80
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} is very slow or hangs."
      - alert: SampanAgentDown
        expr: up == 0 and on (job, instance) last_over_time(sampan_agent_blobs[1d])
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Prometheus cannot reach the agent {{ $labels.instance }}."
      - alert: SampanAgentsWithoutSupernode
        expr: count by (namespace, job) (sampan_agent_supernodes_reachable == 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} of the agents in {{ $labels.job }} cannot reach a supernode."
      - alert: SampanReplicationLagging
        expr: max by (namespace, job, policy) (sampan_replication_lag_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Replication policy {{ $labels.policy }} is {{ $value | humanizeDuration }} behind."
      - alert: SampanAdvisoriesStale
        expr: max by (namespace, job, ecosystem) (sampan_advisory_feed_failing) == 1
        for: 12h
        labels:
          severity: warning
        annotations:
          summary: "The advisories of {{ $labels.ecosystem }} cannot be updated."
      - alert: SampanBlobDeletionPaused
        expr: max by (namespace, job) (sampan_blob_deletion_paused) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} deletes no blobs, so its storage only grows."
      - alert: SampanBackupFailing
        expr: |
          max by (namespace, job) (sampan_backup_consecutive_failures) > 0
          or max by (namespace, job) (sampan_backup_overdue_seconds) > 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The scheduled backups of {{ $labels.job }} fail or do not finish."
      # Each registry reports the findings of all, so they are not added up.
      - alert: SampanHealthFinding
        expr: |
          label_replace(
            max by (namespace, job, check, severity) (sampan_health_findings) > 0,
            "severity", "critical", "severity", "error"
          )
        for: 5m
        annotations:
          summary: "The check {{ $labels.check }} of {{ $labels.job }} has a finding."
