# SPDX-License-Identifier: Apache-2.0
# What is worth waking somebody (severity: page) or a look in the morning (severity: ticket).
# Each alert's runbook is a section of the manual. For one cluster a Prometheus; with several, add a label
# for the cluster to the scrape job and to each "by".
groups:
  - name: stele
    rules:
      - alert: SteleNoLeader
        expr: absent(stele_leader == 1)
        for: 10s
        labels:
          severity: page
        annotations:
          summary: No node leads
          description: For 10 s no node has said that it leads. Nothing is written, and only local reads are answered.
          runbook: docs/operations/troubleshoot.md#no-leader

      - alert: SteleNodeDown
        expr: up{job="stele"} == 0
        for: 30s
        labels:
          severity: page
        annotations:
          summary: Node {{ $labels.instance }} is down
          description: Its metrics could not be read for 30 s. One more lost node may be the majority.
          runbook: docs/operations/troubleshoot.md#node-down

      - alert: SteleElections
        expr: max(changes(stele_term[10m])) > 3
        labels:
          severity: ticket
        annotations:
          summary: Leaders don't stay
          description: The term changed {{ $value }} times within 10 minutes. Each election costs about a second of writes.
          runbook: docs/operations/troubleshoot.md#frequent-elections

      - alert: SteleLagging
        expr: max by (peer) (stele_raft_lag) > 1000
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: Node {{ $labels.peer }} lags behind
          description: The leader knows of {{ $value }} committed entries that it does not have, for a minute.
          runbook: docs/operations/troubleshoot.md#replication-lag

      - alert: SteleApplyStuck
        expr: stele_raft_committed - stele_raft_applied > 128
        for: 30s
        labels:
          severity: page
        annotations:
          summary: Node {{ $labels.node }} does not apply what is committed
          description: It is {{ $value }} entries behind its own log for 30 s, and not ready.
          runbook: docs/operations/troubleshoot.md#replication-lag

      - alert: SteleCommitSlow
        expr: histogram_quantile(0.99, sum by (le) (rate(stele_commit_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: Commits are slow
          description: One write in a hundred has waited {{ $value }} s or more from being proposed to being decided, for 5 minutes.
          runbook: docs/operations/troubleshoot.md#slow-commits

      - alert: SteleFsyncSlow
        expr: histogram_quantile(0.99, sum by (node, le) (rate(stele_fsync_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: The disk of node {{ $labels.node }} is slow
          description: One sync of the log in a hundred takes {{ $value }} s or more, for 5 minutes.
          runbook: docs/operations/troubleshoot.md#slow-commits

      - alert: SteleQueueFilling
        expr: stele_proposer_queue > 4096
        for: 10s
        labels:
          severity: ticket
        annotations:
          summary: Writes queue up at node {{ $labels.node }}
          description: "{{ $value }} commands wait; beyond 8,192 they are refused as OVERLOADED."
          runbook: docs/operations/troubleshoot.md#overload

      - alert: SteleRefusing
        expr: sum by (reason) (rate(stele_rejected_total{reason=~"OVERLOADED|OVER_BUDGET|KIND_FULL|STORE_FULL|LIMIT_REACHED"}[5m])) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: Requests are refused as {{ $labels.reason }}
          description: "{{ $value }} a second, for a minute and more."
          runbook: docs/operations/troubleshoot.md#overload

      - alert: SteleNoQuorum
        expr: sum(rate(stele_rejected_total{reason="NO_QUORUM"}[1m])) > 0
        for: 30s
        labels:
          severity: page
        annotations:
          summary: Requests fail for want of a majority
          description: "{{ $value }} a second. Nodes that run can't reach each other, or not enough of them run."
          runbook: docs/operations/troubleshoot.md#no-leader

      - alert: SteleCorrupt
        expr: max by (node) (stele_alarm{alarm="CORRUPT"}) == 1
        labels:
          severity: page
        annotations:
          summary: The state of node {{ $labels.node }} is corrupt
          description: It differs from what a majority has, or is damaged on the disk. The node serves nothing and is to be replaced; one more lost node may be the majority.
          runbook: docs/operations/corruption.md#a-node-is-corrupt

      - alert: SteleDisputed
        expr: max(stele_alarm{alarm="DISPUTED"}) == 1
        labels:
          severity: page
        annotations:
          summary: The nodes' states differ, and no majority agrees
          description: Nothing is written until one does. Start the nodes that are down; if all run, somebody has to choose.
          runbook: docs/operations/corruption.md#the-cluster-is-disputed

      - alert: SteleScrubFails
        expr: sum by (node) (increase(stele_scrub_passes_total{outcome="failed"}[1d])) > 0
        labels:
          severity: ticket
        annotations:
          summary: Node {{ $labels.node }} can't read its files again
          description: A pass that looks for damage on the disk was given up. The log of the node says why.
          runbook: docs/operations/corruption.md#disk-scrubbing

      - alert: SteleStoreFilling
        expr: stele_store_used_bytes / stele_store_limit_bytes > 0.8
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: The store is nearly full
          description: Node {{ $labels.node }} holds {{ $value | humanizePercentage }} of the bytes that facts may have. At 100 % writes end as STORE_FULL.
          runbook: docs/operations/troubleshoot.md#store-or-kind-nearly-full

      - alert: SteleKindFilling
        # Kinds without a policy, such as lease, report a limit of 0.
        expr: max by (kind) (stele_facts / (stele_facts_limit > 0)) > 0.8
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: Kind {{ $labels.kind }} is nearly full
          description: It has {{ $value | humanizePercentage }} of the facts that it may have. At 100 % new ones end as KIND_FULL.
          runbook: docs/operations/troubleshoot.md#store-or-kind-nearly-full

      - alert: SteleCertificate
        expr: stele_alarm{alarm="CERTIFICATE"} == 1
        labels:
          severity: ticket
        annotations:
          summary: A certificate of node {{ $labels.node }} expires within 14 days, or new ones can't be used
          description: The node goes on with those that it has. Its log and stele cluster status say which, and why.
          runbook: docs/operations/troubleshoot.md#certificate-expiry

      - alert: SteleSecret
        expr: stele_alarm{alarm="SECRET"} == 1
        labels:
          severity: ticket
        annotations:
          summary: Node {{ $labels.node }} can't use its file of the cluster's secrets
          description: The node goes on with those that it has. Once the others accept none of them, they refuse it.
          runbook: docs/operations/rotate-credentials.md#cluster-secret

      - alert: SteleDiskLow
        expr: stele_alarm{alarm="DISK_LOW"} == 1
        labels:
          severity: page
        annotations:
          summary: The disk of node {{ $labels.node }} is low
          description: It has less room than storage.reserve. New data are refused when it leads, or when no majority has room.
          runbook: docs/operations/troubleshoot.md#low-disk-space

      - alert: SteleBackupOld
        expr: time() - max(max_over_time(stele_backup_last_success_timestamp_seconds[1d])) > 26 * 3600
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: No full backup has succeeded for 26 hours
          description: No node knows of a recent backup by 'stele snapshot save' or 'stele snapshot publish'.
          runbook: docs/operations/backup.md#monitor-backups

      - alert: SteleLeasesExpire
        expr: sum(rate(stele_leases_lost_total{reason="EXPIRED"}[5m])) > 1
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: Leases run out
          description: "{{ $value }} a second end because nobody renewed them in time, for 5 minutes and more."
          runbook: docs/operations/troubleshoot.md#leases-expire

      - alert: SteleRenewalsNotConfirmed
        expr: sum(rate(stele_renewals_total{outcome="not_confirmed"}[1m])) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: Renewals of leases are not confirmed
          description: "{{ $value }} a second, for a minute. Their holders stop acting when that lasts longer than their TTL."
          runbook: docs/operations/troubleshoot.md#leases-expire

      - alert: SteleLeasesFilling
        expr: max(stele_leases) > 80000
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: Nearly as many leases are held as can be
          description: "{{ $value }} are held; beyond 100,000 an acquisition ends as LIMIT_REACHED."
          runbook: docs/operations/troubleshoot.md#leases-expire

      - alert: SteleHeapFull
        expr: sum by (node) (jvm_memory_used_bytes{job="stele", area="heap"}) / sum by (node) (jvm_memory_max_bytes{job="stele", area="heap"} > 0) > 0.95
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: The heap of node {{ $labels.node }} is nearly full
          description: "{{ $value | humanizePercentage }} of it is used for two minutes. Long pauses and elections follow."
          runbook: docs/operations/troubleshoot.md#heap-full
