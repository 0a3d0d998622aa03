# Run by `promtool test rules`, from a test in admin/metrics. Each series has one value a minute.
rule_files: [prometheus-rules.yml]
evaluation_interval: 1m
tests:
  - name: an address is reported for as long as it is configured and not held
    interval: 1m
    input_series:
      - { series: 'skein_vips{job="a"}', values: 3x90 }
      - { series: 'skein_vip_configured{job="a",vip="good"}', values: 1x90 }
      - { series: 'skein_vip_held{job="a",vip="good"}', values: 1x90 }
      - { series: 'skein_vip_configured{job="a",vip="lost"}', values: 1x90 }
      - { series: 'skein_vip_held{job="a",vip="lost"}', values: 1x5 stale }
      - { series: 'skein_vip_configured{job="a",vip="never"}', values: 1x90 }
      - { series: 'skein_vip_configured{job="a",vip="removed"}', values: 1x5 stale }
      - { series: 'skein_vip_held{job="a",vip="removed"}', values: 1x5 stale }
      - { series: 'skein_vips{job="all nodes off"}', values: 1x5 stale }
      - { series: 'skein_vip_configured{job="all nodes off",vip="dark"}', values: 1x5 stale }
      - { series: 'skein_vip_held{job="all nodes off",vip="dark"}', values: 1x5 stale }
    promql_expr_test:
      - expr: count by (vip) (ALERTS{alertname="SkeinAddressNotHeld",alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{vip="lost"}', value: 1 }, { labels: '{vip="never"}', value: 1 }, { labels: '{vip="dark"}', value: 1 }]
  - name: a certificate is reported when its renewal is overdue
    interval: 1m
    input_series:
      - { series: 'skein_certificate_not_before_timestamp_seconds{certificate="six days, new"}', values: 0x5 }
      - { series: 'skein_certificate_not_after_timestamp_seconds{certificate="six days, new"}', values: 576000x5 }
      - { series: 'skein_certificate_not_before_timestamp_seconds{certificate="six days, late"}', values: -476000x5 }
      - { series: 'skein_certificate_not_after_timestamp_seconds{certificate="six days, late"}', values: 100000x5 }
      - { series: 'skein_certificate_not_before_timestamp_seconds{certificate="a year, 20 days left"}', values: -29808000x5 }
      - { series: 'skein_certificate_not_after_timestamp_seconds{certificate="a year, 20 days left"}', values: 1728000x5 }
      - { series: 'skein_certificate_not_after_timestamp_seconds{certificate="older version"}', values: 864000x5 }
    promql_expr_test:
      - expr: count by (certificate) (ALERTS{alertname="SkeinCertificateEnds",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{certificate="six days, late"}', value: 1 }, { labels: '{certificate="older version"}', value: 1 }]
  - name: every other alert fires for a sick cluster, and none for a healthy one
    interval: 1m
    input_series:
      - { series: 'up{job="skein-well"}', values: 1x20 }
      - { series: 'up{job="skein-sick"}', values: 0x20 }
      - { series: 'skein_raft_leader{job="skein-well"}', values: 1x20 }
      - { series: 'skein_raft_leader{job="skein-sick"}', values: 0x20 }
      - { series: 'skein_vip_held{job="skein-well",vip="v"}', values: 1x20 }
      - { series: 'skein_vip_held{job="skein-sick",vip="v"}', values: 1x20 }
      - { series: 'skein_vip_held{job="skein-sick",vip="v",instance="2"}', values: 1x20 }
      - { series: 'skein_backend_usable_servers{job="skein-well"}', values: 1x20 }
      - { series: 'skein_backend_usable_servers{job="skein-sick"}', values: 0x20 }
      - { series: 'skein_backend_circuit_open{job="skein-well"}', values: 0x20 }
      - { series: 'skein_backend_circuit_open{job="skein-sick"}', values: 1x20 }
      - { series: 'skein_server_check_up{job="skein-well"}', values: 1x20 }
      - { series: 'skein_server_check_up{job="skein-sick"}', values: 0x20 }
      - { series: 'skein_frontend_responses_total{job="skein-well",class="2xx"}', values: 0+100x20 }
      - { series: 'skein_frontend_responses_total{job="skein-sick",class="2xx"}', values: 0+100x20 }
      - { series: 'skein_frontend_responses_total{job="skein-well",class="5xx"}', values: 0+1x20 }
      - { series: 'skein_frontend_responses_total{job="skein-sick",class="5xx"}', values: 0+10x20 }
      - { series: 'skein_revision_committed{job="skein-well"}', values: 2x20 }
      - { series: 'skein_revision_committed{job="skein-sick"}', values: 2x20 }
      - { series: 'skein_revision_running{job="skein-well"}', values: 2x20 }
      - { series: 'skein_revision_running{job="skein-sick"}', values: 1x20 }
      - { series: 'skein_guard_up{job="skein-well"}', values: 1x20 }
      - { series: 'skein_guard_up{job="skein-sick"}', values: 0x20 }
      - { series: 'skein_disk_ok{job="skein-well"}', values: 1x20 }
      - { series: 'skein_disk_ok{job="skein-sick"}', values: 0x20 }
      - { series: 'skein_state_checksum{job="skein-well"}', values: 7x20 }
      - { series: 'skein_state_checksum{job="skein-sick"}', values: 7x20 }
      - { series: 'skein_state_checksum{job="skein-well",instance="2"}', values: 7x20 }
      - { series: 'skein_state_checksum{job="skein-sick",instance="2"}', values: 8x20 }
      - { series: 'skein_certificate_renewal_failures{job="skein-well"}', values: 1x20 }
      - { series: 'skein_certificate_renewal_failures{job="skein-sick"}', values: 2x20 }
      - { series: 'skein_access_log_dropped_lines_total{job="skein-well"}', values: 5x20 }
      - { series: 'skein_access_log_dropped_lines_total{job="skein-sick"}', values: 0+1x20 }
      - { series: 'skein_loop_accept_pauses_total{job="skein-well"}', values: 5x20 }
      - { series: 'skein_loop_accept_pauses_total{job="skein-sick"}', values: 0+1x20 }
      - { series: 'skein_alarms{job="skein-well"}', values: 0x20 }
      - { series: 'skein_alarms{job="skein-sick"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{job="skein-sick",alertname="SkeinNodeDown"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinNoLeader"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinAddressHeldTwice"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinBackendDown"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinCircuitOpen"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinServerDown"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinErrors"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinConfigurationBehind"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinGuardDown"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinDiskFailed"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinStateDiffers"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinCertificateNotRenewed"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinLinesLost"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinRefusesConnections"}', value: 1 }
          - { labels: '{job="skein-sick",alertname="SkeinAlarm"}', value: 1 }
