# Alert rules for Prometheus. Load this file with `rule_files`, and scrape /metrics of every node, as described in
# docs/guides/monitor-a-cluster.md. Use one scrape job per cluster, because most rules group by `job`.
#
# `summary` says what is wrong and what that means for jobs; `do` says what to do. Run commands as root if a text says
# to run them on the machine of a node. Paths are those of the unit in ops/systemd; times are those of the default
# settings. The pages that the texts name are in docs/; the Debian package installs them in /usr/share/doc/quorla/docs/.
#
# `promtool test rules tests.yml` tests every rule. Another test checks that a running cluster exposes the metrics.
groups:
  - name: quorla
    rules:
      # Nodes that know no leader.
      - record: instance:quorla_has_no_leader
        expr: quorla_raft_has_leader == 0
      # Clusters that have a leader: at least one node with a copy of the ledger (the database of jobs) knows it.
      - record: job:quorla_has_leader
        expr: >-
          group by (job) (
            quorla_raft_state{state="worker"} == 0 unless on (job, instance) instance:quorla_has_no_leader)
      # Fires for each cluster without a leader that was scraped in the last day, and if no node is scraped at all.
      - alert: QuorlaHasNoLeader
        expr: >-
          group by (job) (last_over_time(quorla_raft_term[1d])) unless job:quorla_has_leader
          or on () absent(quorla_raft_term)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            The cluster has no leader, or Prometheus can't scrape its nodes. Without a leader, no jobs are accepted or
            started, and running jobs are killed after 10 seconds.
          do: >-
            Run `quorla cluster status`. On the machines of missing nodes, run `systemctl start quorla`, until a
            majority of the voters runs: two of three, or three of five. If they can't come back, see
            "The majority is gone" in reference/disasters.md. If all nodes run, check the network between them, and from
            Prometheus to them.
      - alert: QuorlaNodeHasNoLeader
        expr: instance:quorla_has_no_leader and on (job) job:quorla_has_leader
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} can't reach the leader, but other nodes can. Its jobs are killed and run again on
            other nodes.
          do: >-
            On its machine, run `quorla doctor --config /etc/quorla/cluster.toml` and read `journalctl -u quorla`. Check
            the network between this node and the others: they need UDP port 7710 in both directions.
      - alert: QuorlaVoterIsSilent
        expr: max by (job) (quorla_voters_silent) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            Number of voters (nodes that store the database of jobs) that do not answer the leader or can't keep up with
            it: {{ $value }}. Jobs run as usual, but the cluster stops if it loses a majority of its voters.
          do: >-
            Run `quorla cluster members`: the column NO PROGRESS FOR shows which voters. Run `systemctl start quorla` on
            their machines. If a node was running already, check its disk and network. If a machine is gone for good,
            see "Remove a node that is gone for good" in guides/change-nodes.md.
      - alert: QuorlaNodeIsDown
        expr: up == 0 and on (job) quorla_raft_term
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            Prometheus can't scrape {{ $labels.instance }}. If the node is down, its jobs run again on other nodes.
          do: >-
            Run `quorla node list`. If it shows the node as unreachable or gone, run `systemctl start quorla` on its
            machine. Otherwise the node works: check the proxy or firewall between Prometheus and its metrics.
      - alert: QuorlaNodeIsMissed
        expr: min by (job) (quorla_gossip_members_live) < max by (job) (quorla_gossip_members_live)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            Some nodes see fewer live nodes than others do: a part of the network is probably interrupted. Jobs run as
            usual on every node that reaches the leader.
          do: >-
            The metric `quorla_gossip_members_live` is lowest on the nodes that lost contact. Check the network between
            them and the others: they need UDP port 7710 in both directions.
      - alert: QuorlaFollowerIsBehind
        expr: >-
          max by (job, node) (quorla_follower_lag_entries and on (job, instance) quorla_raft_is_leader == 1) > 10000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            The copy of the ledger (the database of jobs) on {{ $labels.node }} is more than 10,000 entries behind the
            leader. Jobs run as usual, but this node can't replace the leader until it has caught up.
          do: >-
            Run `quorla cluster members --watch`. If LAG shows `-`, check that the node is running. If LAG does not
            shrink, check the network of the node, and measure its disk: run
            `quorla doctor --config /etc/quorla/cluster.toml` on its machine.
      - alert: QuorlaNodeAppliesLate
        expr: quorla_apply_lag_entries > 10000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has more than 10,000 entries of the ledger (the database of jobs) still to process.
            Requests to this node are slow. If it is the leader, jobs also start late.
          do: >-
            On its machine, look for other processes that use the CPU (`top`), and measure the disk with
            `quorla doctor --config /etc/quorla/cluster.toml`.
      - alert: QuorlaLogWritesAreSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(quorla_raft_log_write_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} is slow: one in 100 writes to the log takes longer than 250 ms. New jobs
            are accepted late, and even slower writes can make the cluster change its leader.
          do: >-
            Measure the disk: run `quorla doctor --config /etc/quorla/cluster.toml` on its machine. Give the data
            directory a disk of its own, as described under "Move a data directory to another disk"
            in reference/troubleshooting.md.
      - alert: QuorlaLeaderChangesOften
        expr: max by (job) (changes(quorla_raft_term[10m])) > 3
        labels: {severity: warning}
        annotations:
          summary: >-
            The cluster held more than 3 elections of a leader within 10 minutes. Each election delays new jobs by a
            second or two. Running jobs continue.
          do: >-
            Look for a voter with a slow disk, lost packets, or a machine that freezes.
            `quorla doctor --config /etc/quorla/cluster.toml` measures the disk of the machine where you run it. The
            Grafana dashboard shows slow log writes and lost packets.
      - alert: QuorlaClockIsOff
        expr: max by (job) (abs(quorla_clock_skew_seconds)) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The clock of a voter differs from the cluster's time by more than a second. Jobs run as usual, but a machine
            whose clock is far off rejects valid certificates.
          do: >-
            Run `quorla doctor` on the machine of each voter to find the wrong clock, and correct it with
            `timedatectl set-ntp true`. See "Clocks differ" in reference/troubleshooting.md.
      - alert: QuorlaLeasesLapse
        expr: sum by (job) (increase(quorla_lapses_decided_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            The leader heard nothing from a node for 11 seconds, and declared its lease expired. The jobs of that node
            run again on other nodes.
          do: >-
            `quorla event tail --from oldest --kind node_lapsed` shows which node. On its machine, read
            `journalctl -u quorla` to find out whether the node crashed, froze or lost its network.
      - alert: QuorlaRefusesWork
        expr: sum by (job) (rate(quorla_raft_proposals_refused_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The cluster gets more requests than it can process, and refuses some of them. Clients try again
            automatically, and give up with an error after their timeout (by default 30 seconds).
          do: >-
            `quorla job list` shows the newest jobs. Make their clients submit fewer jobs per second, or submit many
            similar jobs as one array with `quorla array submit`.
      - alert: QuorlaDiskIsLow
        expr: quorla_disk_guard_level > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} is almost full. The node gets no new jobs and records no output. Running
            jobs continue.
          do: >-
            Free some space on its machine; `df -h /var/lib/quorla` shows how much there is. The node notices it within
            seconds. See "A disk is almost full" in reference/troubleshooting.md.
      - alert: QuorlaDiskIsCritical
        expr: quorla_disk_guard_level > 1
        labels: {severity: critical}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} has hardly any free space. While this node leads, the cluster refuses new
            jobs. If the disk fills up completely, the node stops.
          do: >-
            Free some space on its machine now; `df -h /var/lib/quorla` shows how much there is. See
            "A disk is almost full" in reference/troubleshooting.md.
      - alert: QuorlaCertificateIsNotRenewed
        expr: quorla_certificate_remaining_seconds / quorla_certificate_life_seconds < 0.25
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            The certificate of {{ $labels.instance }} was not renewed in time. When it expires, the other nodes refuse
            this node, and it can't run jobs.
          do: >-
            Run `quorla doctor --config /etc/quorla/cluster.toml` on its machine: it shows the reason. See
            "A certificate expires soon" in reference/certificates.md.
      - alert: QuorlaRenewalsFail
        expr: increase(quorla_certificate_renewal_failures_total[1h]) > 5
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} failed to renew its certificate more than 5 times within an hour. It keeps trying,
            and runs jobs as usual until the certificate expires.
          do: >-
            Run `quorla doctor --config /etc/quorla/cluster.toml` on its machine: it shows the reason.
            `quorla cluster ca` shows when the certificate expires.
      # For backups every day (`backup.every`). If yours are less frequent, increase the number of days.
      # A new leader that finds no backup counts from its first failure. QuorlaBackupsFail fires much earlier then.
      - alert: QuorlaBackupIsOld
        expr: max by (job) (quorla_backup_age_seconds) > 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: >-
            The newest scheduled backup is more than two days old. If the cluster loses its data now, all changes since
            that backup are lost.
          do: >-
            `quorla cluster status` shows the leader. Run `quorla doctor --config /etc/quorla/cluster.toml` on its
            machine: it shows why backups fail. Until that is solved, make backups by hand, as described under
            "Back up the ledger" in guides/back-up-and-restore.md.
      # For frequent backups, from which a second region would take over.
      - alert: QuorlaBackupsAreLate
        expr: >-
          max by (job) (quorla_backup_age_seconds) > clamp_min(3 * (max by (job) (quorla_backup_interval_seconds) > 0), 600)
        labels: {severity: warning}
        annotations:
          summary: >-
            The newest scheduled backup is older than three times `backup.every`. A takeover would now lose more work than
            planned.
          do: >-
            `quorla cluster status` shows the leader. Its log says whether backups fail or are slow. Check the connection to
            the backup target.
      - alert: QuorlaIsTakenOver
        expr: max by (job) (quorla_taken_over) > 0
        labels: {severity: critical}
        annotations:
          summary: Another cluster has taken over from this one's backups. This one accepts and starts no jobs.
          do: >-
            Move clients to the new cluster, and stop these nodes. If the takeover was a mistake, stop the new nodes and run
            `quorla backup undo-take-over` with the backup target.
      - alert: QuorlaBackupsFail
        expr: sum by (job) (increase(quorla_backup_failures_total[1h])) > 5
        labels: {severity: warning}
        annotations:
          summary: >-
            Scheduled backups failed more than 5 times within an hour. Jobs run as usual, and the cluster tries again
            every minute.
          do: >-
            `quorla cluster status` shows the leader. Run `quorla doctor --config /etc/quorla/cluster.toml` on its
            machine: it shows the reason. Check whether the backup target is reachable, accepts the credentials and has
            free space.
      - alert: QuorlaErasureIsUnfinished
        expr: max by (job) (quorla_erasures_removing + quorla_erasure_nodes_pending) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: For an hour, data that was to be erased has been in the ledger or on a node's disk.
          do: >-
            `quorla forget --status` names the jobs and nodes that it waits for. Start or remove a node that is down;
            `/readyz` of a running one shows why it can't scrub its disk.
      - alert: QuorlaArchiveIsBehind
        expr: max by (job) (quorla_archive_lag_seconds) > 600
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            Ended jobs are not archived in time. They stay in the cluster meanwhile, until a limit of number or size
            removes them.
          do: >-
            `quorla doctor` shows the reason. Check whether the leader has an archive target, and whether that is
            reachable, accepts the credentials and has free space.
      - alert: QuorlaArchiveHasAGap
        expr: max by (job) (quorla_archive_jobs_lost) > max by (job) (max_over_time(quorla_archive_jobs_lost[1h] offset 1h))
        labels: {severity: critical}
        annotations:
          summary: >-
            Within the last hour, ended jobs were removed before they were archived. They can't be recovered.
          do: >-
            `quorla doctor` shows how many, and why the archive is behind. Mend its target, or raise the limits under
            [retention] in cluster.toml.
      - alert: QuorlaArchiveIsSplit
        expr: max by (job) (quorla_archive_writers_unseen) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The archive target of the leader lacks files that an earlier leader has written. Lists and searches of the
            archive are incomplete.
          do: >-
            `quorla doctor` names the nodes. Give all voters one shared directory or bucket, and copy the files of each
            into it.
      - alert: QuorlaFileCopiesAreMissing
        expr: max by (job, instance) (quorla_file_sets_missing) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            For 30 minutes, {{ $labels.instance }} or the bucket has lacked copies of file sets. If the other copies are
            lost too, jobs that need these files fail.
          do: >-
            `quorla doctor` shows which voters lack sets. A new voter may still be fetching them. Otherwise check the
            free space of its disk, and read its log.
      - alert: QuorlaActorsRestart
        expr: sum by (job, role) (increase(quorla_actor_restarts_total[15m])) > 3
        labels: {severity: critical}
        annotations:
          summary: >-
            A component of Quorla ({{ $labels.role }}) crashed more than 3 times within 15 minutes. This is a bug. The
            component restarts automatically, but jobs may be interrupted and run again.
          do: >-
            The metric `quorla_actor_restarts_total` shows on which node. On its machine, save the log with
            `journalctl -u quorla --since '1 hour ago' > quorla.log`, and report the bug with this file.
      - alert: QuorlaJobsFail
        expr: >-
          sum by (job) (rate(quorla_jobs_ended_total{state="failed"}[15m]))
          / sum by (job) (rate(quorla_jobs_ended_total[15m])) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            More than half of the jobs that ended in the last 15 minutes failed.
          do: >-
            `quorla job list --state failed` lists them. For some of them, run `quorla job explain JOB` to see the
            reason, and `quorla job logs JOB` to see the output. If all ran on the same node, check that node.
      - alert: QuorlaJobsWaitLong
        expr: histogram_quantile(0.5, sum by (job, le) (rate(quorla_job_queued_seconds_bucket[15m]))) > 600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Half of the jobs that ended in the last 15 minutes had waited more than 10 minutes before they started.
          do: >-
            `quorla job list --state queued` lists the jobs that are waiting now, and `quorla job explain JOB` shows the
            reason. If the nodes are full, see "Add a machine" in guides/change-nodes.md. Jobs that were submitted with a delay
            count as waiting, too.
      - alert: QuorlaNothingRuns
        expr: >-
          max by (job) (sum by (job, instance) (quorla_jobs{state="waiting"})) > 0
          unless max by (job) (sum by (job, instance) (quorla_jobs{state=~"running|stopping"})) > 0
          unless max by (job) (quorla_queues_paused) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Jobs have been waiting for 10 minutes, and no job is running.
          do: >-
            `quorla job list --state queued` lists the jobs, and `quorla job explain JOB` shows why one is waiting.
            Possible reasons: all nodes are drained, no node has what the job requires, or no worker offers its
            function.
      - alert: QuorlaRunFailed
        expr: max by (job, definition) (quorla_definition_failed) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            The newest run of the definition {{ $labels.definition }} has failed.
          do: >-
            `quorla job list --stuck` shows why. Retry the run, or pause the definition.
      - alert: QuorlaRunsAreSkipped
        expr: max by (job, definition) (quorla_definition_skipped_runs) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            The definition {{ $labels.definition }} starts no runs.
          do: >-
            `quorla job list --stuck` shows why: an earlier run has not started, or a quota is used up.
      - alert: QuorlaJobsKeepRestarting
        expr: max by (job) (quorla_jobs_restarting) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Jobs with `restart = always` keep ending soon after their start.
          do: >-
            `quorla job list --stuck` lists them, and `quorla job logs JOB` shows why one ends.
      - alert: QuorlaUndoFailed
        expr: max by (job) (quorla_undos_failed) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Steps may have taken effect, and were not undone.
          do: >-
            `quorla job list --stuck` lists their undos. Check the effect, and then retry or cancel each undo.
      - alert: QuorlaServiceIsStuck
        expr: max by (job, team, service) (quorla_service_stuck) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The instances of the service {{ $labels.service }} keep failing.
          do: >-
            `quorla service info NAME` shows their last lines. Apply a corrected version, or roll back.
      - alert: QuorlaServiceLacksInstances
        expr: >-
          max by (job, team, service) (quorla_service_instances_wanted - quorla_service_instances_ready) > 0
          unless max by (job, team, service) (quorla_service_stuck) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            The service {{ $labels.service }} has fewer ready instances than it should have.
          do: >-
            `quorla service info NAME` lists the instances, and `quorla job explain NAME/1` shows why one is waiting.
      - alert: QuorlaServiceUpdateFailed
        expr: sum by (job) (increase(quorla_service_updates_failed_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            The update of a service has failed.
          do: >-
            `quorla service list` shows the services, and `quorla service info NAME` says why the update failed.
      - alert: QuorlaServiceRequestsFail
        expr: >-
          sum by (job, team, service) (rate(quorla_gateway_requests_total{status="5xx"}[5m]))
          > 0.05 * sum by (job, team, service) (rate(quorla_gateway_requests_total[5m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            More than 5 % of the requests to the service {{ $labels.service }} fail.
          do: >-
            `quorla job logs NAME` shows the output of its instances, and quorla_gateway_refusals_total has the
            errors of the gateway itself. If they began with an update, run `quorla definition rollback NAME`.
      - alert: QuorlaGatewayIsFull
        expr: increase(quorla_gateway_refusals_total{code="too_many_connections"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            The gateway of {{ $labels.instance }} refuses connections.
          do: >-
            Raise gateway.connections and the limit of open files, or spread the clients over more nodes.
      - alert: QuorlaSpansAreDropped
        expr: sum by (job, instance, reason) (increase(quorla_spans_dropped_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} drops spans ({{ $labels.reason }}), so traces are incomplete. Jobs are not affected.
          do: >-
            The node's log says what the collector answers. If it is only too slow, lower traces.ratio.
      - alert: QuorlaBudgetRunsOut
        expr: >-
          max by (job, team, period) (quorla_team_budget_spent) > 0.8 * max by (job, team, period) (quorla_team_budget)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A team has spent more than 80 % of its budget for the {{ $labels.period }}. When all is spent, its requests
            to models fail or wait.
          do: >-
            `quorla cost --by job --since today` shows what spends it, and `quorla budget set` raises it.
      - alert: QuorlaJobsWaitForBudget
        expr: max by (job, team) (quorla_budget_jobs_waiting) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Number of jobs that wait, because a budget has no room: {{ $value }}. They begin again in its next period.
          do: >-
            `quorla budget list` shows the budget. If you raise it with `quorla budget set`, they begin again at once.
