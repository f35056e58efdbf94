# Series for which each alert must fire, and series of healthy clusters for which none may. Run them with
# `promtool test rules tests.yml`. Nodes are scraped once a minute, the default of Prometheus.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: an idle cluster is healthy, while its leader stops in order and another one takes over
    interval: 1m
    input_series:
      - &up1 {series: 'up{job="quorla",instance="n1"}', values: '1x120'}
      - &up2 {series: 'up{job="quorla",instance="n2"}', values: '1x120'}
      - {series: 'up{job="quorla",instance="n3"}', values: '1x60 0 1x59'}
      - {series: 'quorla_raft_term{job="quorla",instance="n1"}', values: '7x60 8x60'}
      - {series: 'quorla_raft_term{job="quorla",instance="n2"}', values: '7x60 8x60'}
      - {series: 'quorla_raft_term{job="quorla",instance="n3"}', values: '7x60 stale 0 8x58'}
      - &member1 {series: 'quorla_raft_state{job="quorla",instance="n1",state="worker"}', values: '0x120'}
      - &member2 {series: 'quorla_raft_state{job="quorla",instance="n2",state="worker"}', values: '0x120'}
      - {series: 'quorla_raft_state{job="quorla",instance="n3",state="worker"}', values: '0x60 stale 0x59'}
      - {series: 'quorla_raft_is_leader{job="quorla",instance="n1"}', values: '0x60 1x60'}
      - {series: 'quorla_raft_is_leader{job="quorla",instance="n2"}', values: '0x120'}
      - {series: 'quorla_raft_is_leader{job="quorla",instance="n3"}', values: '1x60 stale 0x59'}
      - {series: 'quorla_raft_has_leader{job="quorla",instance="n1"}', values: '1x120'}
      - {series: 'quorla_raft_has_leader{job="quorla",instance="n2"}', values: '1x120'}
      - {series: 'quorla_raft_has_leader{job="quorla",instance="n3"}', values: '1x60 stale 0 1x58'}
      - {series: 'quorla_voters_silent{job="quorla",instance="n1"}', values: '0x60 1 0x59'}
      - {series: 'quorla_voters_silent{job="quorla",instance="n3"}', values: '0x60 stale 0x59'}
      - {series: 'quorla_gossip_members_live{job="quorla",instance="n1"}', values: '3x60 2 3x59'}
      - {series: 'quorla_gossip_members_live{job="quorla",instance="n2"}', values: '3x60 2 3x59'}
      - {series: 'quorla_gossip_members_live{job="quorla",instance="n3"}', values: '3x60 stale 1 3x58'}
      - {series: 'quorla_follower_lag_entries{job="quorla",instance="n1",node="n3"}', values: '0x60 3 0x59'}
      - {series: 'quorla_apply_lag_entries{job="quorla",instance="n3"}', values: '0x60 stale 7 0x58'}
      - {series: 'quorla_raft_proposals_queued{job="quorla",instance="n1"}', values: '0x60 1 0x59'}
      - {series: 'quorla_applied_index{job="quorla",instance="n1"}', values: '20x60 22x60'}
      - {series: 'quorla_clock_skew_seconds{job="quorla",instance="n1"}', values: '0x60 0.02x60'}
      - {series: 'quorla_lapses_decided_total{job="quorla",instance="n1"}', values: '0x120'}
      - {series: 'quorla_raft_proposals_refused_total{job="quorla",instance="n1"}', values: '0x120'}
      - {series: 'quorla_disk_guard_level{job="quorla",instance="n1"}', values: '0x120'}
      - {series: 'quorla_certificate_remaining_seconds{job="quorla",instance="n1"}', values: '2600000-60x120'}
      - {series: 'quorla_certificate_life_seconds{job="quorla",instance="n1"}', values: '7776000x120'}
      - {series: 'quorla_certificate_renewal_failures_total{job="quorla",instance="n1"}', values: '0x60 1x60'}
      - {series: 'quorla_backup_age_seconds{job="quorla",instance="n1"}', values: '0x60 86000+60x6 0+60x53'}
      - {series: 'quorla_backup_failures_total{job="quorla",instance="n1"}', values: '0x60 1x60'}
      - {series: 'quorla_actor_restarts_total{job="quorla",instance="n1",role="agent"}', values: '0x60 1x60'}
      - {series: 'quorla_jobs_ended_total{job="quorla",instance="n1",state="failed"}', values: '0x60 1x60'}
      - {series: 'quorla_jobs_ended_total{job="quorla",instance="n1",state="succeeded"}', values: '0x120'}
      - {series: 'quorla_job_queued_seconds_bucket{job="quorla",instance="n1",le="600"}', values: '0x60 1x60'}
      - {series: 'quorla_job_queued_seconds_bucket{job="quorla",instance="n1",le="+Inf"}', values: '0x60 1x60'}
      - {series: 'quorla_raft_log_write_seconds_bucket{job="quorla",instance="n1",le="0.25"}', values: '0x60 2x60'}
      - {series: 'quorla_raft_log_write_seconds_bucket{job="quorla",instance="n1",le="+Inf"}', values: '0x60 2x60'}
      - {series: 'quorla_jobs{job="quorla",instance="n1",queue="(others)",state="waiting"}', values: '0x60 1 0x59'}
      - {series: 'quorla_jobs{job="quorla",instance="n1",queue="(others)",state="running"}', values: '0x60 0 1 0x58'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 59m, exp_samples: []}
      - {expr: *firing, eval_time: 61m, exp_samples: []}
      - {expr: *firing, eval_time: 62m, exp_samples: []}
      - {expr: *firing, eval_time: 63m, exp_samples: []}
      - {expr: *firing, eval_time: 64m, exp_samples: []}
      - {expr: *firing, eval_time: 65m, exp_samples: []}
      - {expr: *firing, eval_time: 76m, exp_samples: []}
      - {expr: *firing, eval_time: 90m, exp_samples: []}
      - {expr: *firing, eval_time: 119m, exp_samples: []}

  - name: a leader that lost its majority is none
    interval: 1m
    input_series:
      - {series: 'quorla_raft_term{job="new",instance="n1"}', values: '1x120'}
      - {series: 'quorla_raft_state{job="new",instance="n1",state="worker"}', values: '0x120'}
      - {series: 'quorla_raft_has_leader{job="new",instance="n1"}', values: '1x10 0x109'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: &firing_in count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="QuorlaHasNoLeader", job="new"}', value: 1}
      - expr: *firing_in
        eval_time: 119m
        exp_samples:
          - {labels: '{alertname="QuorlaHasNoLeader", job="new"}', value: 1}

  - name: a cluster of which no node can be scraped has no leader, and one that works beside it does not hide that
    interval: 1m
    input_series:
      - {series: 'up{job="gone",instance="n1"}', values: '1x10 0x110'}
      - {series: 'quorla_raft_term{job="gone",instance="n1"}', values: '1x10 stale'}
      - {series: 'quorla_raft_state{job="gone",instance="n1",state="worker"}', values: '0x10 stale'}
      - &term1 {series: 'quorla_raft_term{job="quorla",instance="n1"}', values: '1x120'}
      - *member1
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing_in, eval_time: 13m, exp_samples: [{labels: '{alertname="QuorlaHasNoLeader", job="gone"}', value: 1}]}
      - {expr: *firing_in, eval_time: 119m, exp_samples: [{labels: '{alertname="QuorlaHasNoLeader", job="gone"}', value: 1}]}

  - name: without any cluster there is no leader, however long ago there was one
    interval: 1m
    input_series:
      - {series: 'up{job="quorla",instance="n1"}', values: '0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="QuorlaHasNoLeader"}', value: 1}]}

  - name: a leader that can't be scraped is missed, and no more than that, as long as others follow it
    interval: 1m
    input_series:
      - {series: 'up{job="quorla",instance="n1"}', values: '1x10 0x50'}
      - *up2
      - {series: 'quorla_raft_term{job="quorla",instance="n1"}', values: '1x10 stale'}
      - &term2 {series: 'quorla_raft_term{job="quorla",instance="n2"}', values: '1x120'}
      - *member2
      - {series: 'quorla_raft_is_leader{job="quorla",instance="n1"}', values: '1x10 stale'}
      - {series: 'quorla_raft_is_leader{job="quorla",instance="n2"}', values: '0x60'}
      - {series: 'quorla_raft_proposals_queued{job="quorla",instance="n2"}', values: '0x60'}
      - {series: 'quorla_applied_index{job="quorla",instance="n2"}', values: '13x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 13m, exp_samples: [{labels: '{alertname="QuorlaNodeIsDown"}', value: 1}]}
      - {expr: *firing, eval_time: 59m, exp_samples: [{labels: '{alertname="QuorlaNodeIsDown"}', value: 1}]}

  - name: a voter that is dead is noticed in an idle cluster, where its metrics can be scraped too
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_raft_has_leader{job="quorla",instance="n1"}', values: '1x60'}
      - {series: 'quorla_voters_silent{job="quorla",instance="n1"}', values: '0x10 1x50'}
      - {series: 'quorla_follower_lag_entries{job="quorla",instance="n1",node="n2"}', values: '0x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 13m, exp_samples: [{labels: '{alertname="QuorlaVoterIsSilent"}', value: 1}]}

  - name: a node that is cut off from the others is named
    interval: 1m
    input_series:
      - *term1
      - *term2
      - *member1
      - *member2
      - {series: 'quorla_raft_has_leader{job="quorla",instance="n1"}', values: '1x60'}
      - {series: 'quorla_raft_has_leader{job="quorla",instance="n2"}', values: '1x10 0x50'}
      - {series: 'quorla_gossip_members_live{job="quorla",instance="n1"}', values: '3x10 2x50'}
      - {series: 'quorla_gossip_members_live{job="quorla",instance="n2"}', values: '3x10 1x50'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuorlaNodeHasNoLeader", instance="n2"}', value: 1}
          - {labels: '{alertname="QuorlaNodeIsMissed"}', value: 1}

  - name: a follower is behind by what its leader says, and not by what a former leader said
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_raft_is_leader{job="quorla",instance="n1"}', values: '1x60'}
      - {series: 'quorla_raft_is_leader{job="quorla",instance="n2"}', values: '0x60'}
      - {series: 'quorla_follower_lag_entries{job="quorla",instance="n2",node="n3"}', values: '99999x60'}
      - {series: 'quorla_follower_lag_entries{job="quorla",instance="n1",node="n3"}', values: '0x20 0+3000x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - {expr: *firing, eval_time: 30m, exp_samples: [{labels: '{alertname="QuorlaFollowerIsBehind"}', value: 1}]}

  - name: a node that applies late and writes slowly is noticed
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_apply_lag_entries{job="quorla",instance="n1"}', values: '0x10 20000x50'}
      - {series: 'quorla_raft_log_write_seconds_bucket{job="quorla",instance="n1",le="0.25"}', values: '0+98x60'}
      - {series: 'quorla_raft_log_write_seconds_bucket{job="quorla",instance="n1",le="0.5"}', values: '0+100x60'}
      - {series: 'quorla_raft_log_write_seconds_bucket{job="quorla",instance="n1",le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuorlaNodeAppliesLate"}', value: 1}
          - {labels: '{alertname="QuorlaLogWritesAreSlow"}', value: 1}

  - name: elections, clocks that are off in either direction, lapsed leases and refused proposals are noticed
    interval: 1m
    input_series:
      - {series: 'quorla_raft_term{job="quorla",instance="n1"}', values: '1x10 2+1x5 7x45'}
      - *member1
      - {series: 'quorla_clock_skew_seconds{job="quorla",instance="n1"}', values: '0x10 -2x50'}
      - {series: 'quorla_lapses_decided_total{job="quorla",instance="n1"}', values: '0x10 1x50'}
      - {series: 'quorla_raft_proposals_refused_total{job="quorla",instance="n1"}', values: '0x10 0+500x50'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="QuorlaLeaderChangesOften"}', value: 1}
          - {labels: '{alertname="QuorlaClockIsOff"}', value: 1}
          - {labels: '{alertname="QuorlaLeasesLapse"}', value: 1}
          - {labels: '{alertname="QuorlaRefusesWork"}', value: 1}

  - name: a disk is low before it is critical
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_disk_guard_level{job="quorla",instance="n1"}', values: '0x10 1x10 2x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 13m, exp_samples: [{labels: '{alertname="QuorlaDiskIsLow"}', value: 1}]}
      - expr: *firing
        eval_time: 23m
        exp_samples:
          - {labels: '{alertname="QuorlaDiskIsLow"}', value: 1}
          - {labels: '{alertname="QuorlaDiskIsCritical"}', value: 1}

  - name: certificates that are not renewed and backups that are not made are noticed, each failure and what comes of it
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_certificate_remaining_seconds{job="quorla",instance="n1"}', values: '2000000x60 1900000x60'}
      - {series: 'quorla_certificate_life_seconds{job="quorla",instance="n1"}', values: '7776000x120'}
      - {series: 'quorla_certificate_renewal_failures_total{job="quorla",instance="n1"}', values: '0x10 0+1x110'}
      - {series: 'quorla_backup_age_seconds{job="quorla",instance="n1"}', values: '170000+60x120'}
      - {series: 'quorla_backup_age_seconds{job="quorla",instance="n2"}', values: '0x120'}
      - {series: 'quorla_backup_failures_total{job="quorla",instance="n1"}', values: '0x10 0+1x110'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="QuorlaRenewalsFail"}', value: 1}
          - {labels: '{alertname="QuorlaBackupsFail"}', value: 1}
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorlaCertificateIsNotRenewed"}', value: 1}
          - {labels: '{alertname="QuorlaRenewalsFail"}', value: 1}
          - {labels: '{alertname="QuorlaBackupIsOld"}', value: 1}
          - {labels: '{alertname="QuorlaBackupsFail"}', value: 1}

  - name: frequent backups that are late are noticed, and so is a takeover
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_backup_interval_seconds{job="quorla",instance="n1"}', values: '300x39 0x20'}
      - {series: 'quorla_backup_age_seconds{job="quorla",instance="n1"}', values: '0+60x39 0x20'}
      - {series: 'quorla_taken_over{job="quorla",instance="n1"}', values: '0x39 1x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - {expr: *firing, eval_time: 17m, exp_samples: [{labels: '{alertname="QuorlaBackupsAreLate"}', value: 1}]}
      - {expr: *firing, eval_time: 45m, exp_samples: [{labels: '{alertname="QuorlaIsTakenOver"}', value: 1}]}

  - name: an archive that is behind, loses jobs or is split is noticed, and an old gap is not
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_archive_lag_seconds{job="quorla",instance="n1"}', values: '0x10 0+60x110'}
      - {series: 'quorla_archive_jobs_lost{job="quorla",instance="n1"}', values: '7x80 9x40'}
      - {series: 'quorla_archive_writers_unseen{job="quorla",instance="n1"}', values: '0x80 1x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 40m, exp_samples: []}
      - expr: *firing
        eval_time: 70m
        exp_samples: [{labels: '{alertname="QuorlaArchiveIsBehind"}', value: 1}]
      - expr: *firing
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="QuorlaArchiveIsBehind"}', value: 1}
          - {labels: '{alertname="QuorlaArchiveHasAGap"}', value: 1}
          - {labels: '{alertname="QuorlaArchiveIsSplit"}', value: 1}

  - name: an erasure that waits for a node is noticed
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_erasures_removing{job="quorla",instance="n1"}', values: '0x5 1x2 0x110'}
      - {series: 'quorla_erasure_nodes_pending{job="quorla",instance="n1"}', values: '0x7 1x110'}
    promql_expr_test:
      - {expr: *firing, eval_time: 40m, exp_samples: []}
      - expr: *firing
        eval_time: 70m
        exp_samples: [{labels: '{alertname="QuorlaErasureIsUnfinished"}', value: 1}]

  - name: copies of files that stay missing are noticed
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_file_sets_missing{job="quorla",instance="n1"}', values: '0x5 3x5 0x5 2x50'}
    promql_expr_test:
      - {expr: *firing, eval_time: 40m, exp_samples: []}
      - expr: *firing
        eval_time: 55m
        exp_samples: [{labels: '{alertname="QuorlaFileCopiesAreMissing"}', value: 1}]

  - name: an actor that fails again and again is noticed
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_actor_restarts_total{job="quorla",instance="n1",role="host"}', values: '0x10 5x50'}
      - {series: 'quorla_actor_restarts_total{job="quorla",instance="n1",role="agent"}', values: '0x10 1x50'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, role) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{alertname="QuorlaActorsRestart", role="host"}', value: 1}]

  - name: jobs that fail, and jobs that wait long, are noticed once there are many
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_jobs_ended_total{job="quorla",instance="n1",state="failed"}', values: '0x10 0+3x50'}
      - {series: 'quorla_jobs_ended_total{job="quorla",instance="n1",state="succeeded"}', values: '0x10 0+2x50'}
      - {series: 'quorla_job_queued_seconds_bucket{job="quorla",instance="n1",le="600"}', values: '0x10 0+2x50'}
      - {series: 'quorla_job_queued_seconds_bucket{job="quorla",instance="n1",le="3600"}', values: '0x10 0+5x50'}
      - {series: 'quorla_job_queued_seconds_bucket{job="quorla",instance="n1",le="+Inf"}', values: '0x10 0+5x50'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="QuorlaJobsFail"}', value: 1}
          - {labels: '{alertname="QuorlaJobsWaitLong"}', value: 1}

  - name: jobs that nothing can take are noticed, and jobs of paused queues are not
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_jobs{job="quorla",instance="n1",queue="a",state="waiting"}', values: '0x10 4x110'}
      - {series: 'quorla_jobs{job="quorla",instance="n1",queue="b",state="running"}', values: '1x20 0x100'}
      - {series: 'quorla_queues_paused{job="quorla",instance="n1"}', values: '0x60 1x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25m, exp_samples: []}
      - {expr: *firing, eval_time: 35m, exp_samples: [{labels: '{alertname="QuorlaNothingRuns"}', value: 1}]}
      - {expr: *firing, eval_time: 70m, exp_samples: []}

  - name: failed and skipped runs, restarting jobs and failed undos are noticed if they last
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_definition_failed{job="quorla",instance="n1",definition="a"}', values: '0x10 1x50'}
      - {series: 'quorla_definition_skipped_runs{job="quorla",instance="n1",definition="b"}', values: '0x10 1+1x50'}
      - {series: 'quorla_jobs_restarting{job="quorla",instance="n1"}', values: '0x10 2x50'}
      - {series: 'quorla_undos_failed{job="quorla",instance="n1"}', values: '0x10 1x50'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="QuorlaJobsKeepRestarting"}', value: 1}
          - {labels: '{alertname="QuorlaUndoFailed"}', value: 1}
          - {labels: '{alertname="QuorlaRunFailed"}', value: 1}
          - {labels: '{alertname="QuorlaRunsAreSkipped"}', value: 1}

  - name: services that are stuck, lack instances or fail their requests are noticed, and a few errors are not
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_service_stuck{job="quorla",instance="n1",service="a"}', values: '0x10 1x50'}
      - {series: 'quorla_service_instances_wanted{job="quorla",instance="n1",service="b",team="red"}', values: '3x60'}
      - {series: 'quorla_service_instances_ready{job="quorla",instance="n1",service="b",team="red"}', values: '3x10 2x50'}
      - {series: 'quorla_service_updates_failed_total{job="quorla",instance="n1"}', values: '0x25 1x35'}
      - {series: 'quorla_gateway_requests_total{job="quorla",instance="n1",service="c",status="2xx"}', values: '0+100x60'}
      - {series: 'quorla_gateway_requests_total{job="quorla",instance="n1",service="c",status="5xx"}', values: '0+1x15 30+20x45'}
      - {series: 'quorla_gateway_refusals_total{job="quorla",instance="n1",code="too_many_connections"}', values: '0x25 9x35'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="QuorlaGatewayIsFull"}', value: 1}
          - {labels: '{alertname="QuorlaServiceIsStuck"}', value: 1}
          - {labels: '{alertname="QuorlaServiceLacksInstances"}', value: 1}
          - {labels: '{alertname="QuorlaServiceRequestsFail"}', value: 1}
          - {labels: '{alertname="QuorlaServiceUpdateFailed"}', value: 1}

  - name: dropped spans are noticed
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_spans_dropped_total{job="quorla",instance="n1",reason="unreachable"}', values: '0x25 9x35'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="QuorlaSpansAreDropped"}', value: 1}

  - name: a budget that runs out and jobs that wait for one are noticed, and a short peak is not
    interval: 1m
    input_series:
      - *term1
      - *member1
      - {series: 'quorla_team_budget{job="quorla",instance="n1",period="day"}', values: '10x60'}
      - {series: 'quorla_team_budget_spent{job="quorla",instance="n1",period="day"}', values: '1x8 9x2 5x5 9x40'}
      - {series: 'quorla_budget_jobs_waiting{job="quorla",instance="n1",team="red"}', values: '0x10 3x50'}
    promql_expr_test:
      - {expr: *firing, eval_time: 11m, exp_samples: []}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="QuorlaBudgetRunsOut"}', value: 1}
          - {labels: '{alertname="QuorlaJobsWaitForBudget"}', value: 1}
