# Test cases for `promtool test rules`. Each alert has a series that raises it and one that does not.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - name: only Sampan's targets are reported as down, and agents separately
    interval: 1m
    input_series:
      - series: 'up{job="pods",instance="registry"}'
        values: 1 0x30
      - series: 'sampan_ready{job="pods",instance="registry"}'
        values: 1 stale
      - series: 'up{job="pods",instance="agent"}'
        values: 1 0x30
      - series: 'sampan_ready{job="pods",instance="agent"}'
        values: 1 stale
      - series: 'sampan_agent_blobs{job="pods",instance="agent"}'
        values: 0 stale
      - series: 'up{job="pods",instance="other"}'
        values: 0x30
      - series: 'up{job="sampan",instance="new"}'
        values: 0x30
    alert_rule_test:
      - eval_time: 4m
        alertname: SampanDown
        exp_alerts: []
      - eval_time: 20m
        alertname: SampanDown
        exp_alerts:
          - exp_labels: { severity: critical, job: pods, instance: registry }
            exp_annotations: { summary: "Prometheus cannot reach registry." }
          - exp_labels: { severity: critical, job: sampan, instance: new }
            exp_annotations: { summary: "Prometheus cannot reach new." }
      - eval_time: 20m
        alertname: SampanAgentDown
        exp_alerts:
          - exp_labels: { severity: warning, job: pods, instance: agent }
            exp_annotations: { summary: "Prometheus cannot reach the agent agent." }
  - name: a restart is not reported as unready
    interval: 1m
    input_series:
      - series: 'sampan_ready{instance="a"}'
        values: 0x10
      - series: 'sampan_ready{instance="b"}'
        values: 1x6 0x3
    alert_rule_test:
      - eval_time: 10m
        alertname: SampanNotReady
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations: { summary: "a is running, but not ready." }
  - name: server errors count, and client errors do not
    interval: 1m
    input_series:
      - series: 'sampan_registry_requests_total{job="a",status="200"}'
        values: 0+90x20
      - series: 'sampan_registry_requests_total{job="a",status="503"}'
        values: 0+10x20
      - series: 'sampan_registry_requests_total{job="b",status="401"}'
        values: 0+99x20
      - series: 'sampan_registry_requests_total{job="b",status="500"}'
        values: 0+1x20
    alert_rule_test:
      - eval_time: 20m
        alertname: SampanRegistryErrors
        exp_alerts:
          - exp_labels: { severity: critical, job: a }
            exp_annotations: { summary: "10% of the requests to a fail." }
  - name: a disk is almost full
    interval: 1m
    input_series:
      - series: 'sampan_data_free_bytes{instance="a"}'
        values: 10x10
      - series: 'sampan_data_size_bytes{instance="a"}'
        values: 100x10
      - series: 'sampan_data_free_bytes{instance="b"}'
        values: 20x10
      - series: 'sampan_data_size_bytes{instance="b"}'
        values: 100x10
    alert_rule_test:
      - eval_time: 10m
        alertname: SampanDiskAlmostFull
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations: { summary: "a has 10% of its disk left." }
  - name: agents without a supernode raise one alert together
    interval: 1m
    input_series:
      - series: 'sampan_agent_supernodes_reachable{job="agents",instance="a"}'
        values: 0x15
      - series: 'sampan_agent_supernodes_reachable{job="agents",instance="b"}'
        values: 0x15
      - series: 'sampan_agent_supernodes_reachable{job="agents",instance="c"}'
        values: 1x15
    alert_rule_test:
      - eval_time: 15m
        alertname: SampanAgentsWithoutSupernode
        exp_alerts:
          - exp_labels: { severity: warning, job: agents }
            exp_annotations: { summary: "2 of the agents in agents cannot reach a supernode." }
  - name: registries that share a store raise one alert for a policy
    interval: 1m
    input_series:
      - series: 'sampan_replication_lag_seconds{policy="eu",instance="a"}'
        values: 7200x10
      - series: 'sampan_replication_lag_seconds{policy="eu",instance="b"}'
        values: 7200x10
      - series: 'sampan_replication_lag_seconds{policy="us",instance="a"}'
        values: 60x10
    alert_rule_test:
      - eval_time: 10m
        alertname: SampanReplicationLagging
        exp_alerts:
          - exp_labels: { severity: warning, policy: eu }
            exp_annotations: { summary: "Replication policy eu is 2h 0m 0s behind." }
  - name: a short outage of the feed is not reported
    interval: 1m
    input_series:
      - series: 'sampan_advisory_feed_failing{ecosystem="npm"}'
        values: 1x780
      - series: 'sampan_advisory_feed_failing{ecosystem="Go"}'
        values: 0x700 1x80
    alert_rule_test:
      - eval_time: 13h
        alertname: SampanAdvisoriesStale
        exp_alerts:
          - exp_labels: { severity: warning, ecosystem: npm }
            exp_annotations: { summary: "The advisories of npm cannot be updated." }
  - name: backups that keep failing or never finish are reported, but one failure is not
    interval: 1m
    input_series:
      - series: 'sampan_backup_consecutive_failures{job="failing",instance="a"}'
        values: 3x70
      - series: 'sampan_backup_consecutive_failures{job="failing",instance="b"}'
        values: 3x70
      - series: 'sampan_backup_consecutive_failures{job="recovered"}'
        values: 1x30 0x40
      - series: 'sampan_backup_overdue_seconds{job="recovered"}'
        values: 1800x70
      - series: 'sampan_backup_overdue_seconds{job="stuck"}'
        values: 90000x70
    alert_rule_test:
      - eval_time: 70m
        alertname: SampanBackupFailing
        exp_alerts:
          - exp_labels: { severity: warning, job: failing }
            exp_annotations: { summary: "The scheduled backups of failing fail or do not finish." }
          - exp_labels: { severity: warning, job: stuck }
            exp_annotations: { summary: "The scheduled backups of stuck fail or do not finish." }
  - name: a lasting pause of blob deletion is reported, but a short one is not
    interval: 1m
    input_series:
      - series: 'sampan_blob_deletion_paused{job="copied"}'
        values: 1x20
      - series: 'sampan_blob_deletion_paused{job="moved"}'
        values: 1x10 0x10
    alert_rule_test:
      - eval_time: 20m
        alertname: SampanBlobDeletionPaused
        exp_alerts:
          - exp_labels: { severity: warning, job: copied }
            exp_annotations: { summary: "copied deletes no blobs, so its storage only grows." }
  - name: a lasting finding is reported once for all registries, and an error is critical
    interval: 1m
    input_series:
      - series: 'sampan_health_findings{job="r",instance="a",check="disk-space",severity="error"}'
        values: 1x10
      - series: 'sampan_health_findings{job="r",instance="b",check="disk-space",severity="error"}'
        values: 1x10
      - series: 'sampan_health_findings{job="r",check="backup-age",severity="warning"}'
        values: 1x10
      - series: 'sampan_health_findings{job="r",check="check-failed",severity="warning"}'
        values: 1 1 stale
    alert_rule_test:
      - eval_time: 10m
        alertname: SampanHealthFinding
        exp_alerts:
          - exp_labels: { severity: critical, job: r, check: disk-space }
            exp_annotations: { summary: "The check disk-space of r has a finding." }
          - exp_labels: { severity: warning, job: r, check: backup-age }
            exp_annotations: { summary: "The check backup-age of r has a finding." }
