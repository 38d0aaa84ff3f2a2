# Alerts for kvd, paymentd and petstored. Servers that clients may use in place of each other
# are one job, whose name begins with that of the program. "critical" is what keeps clients
# from their work; a "warning" can wait for the morning.
groups:
  - name: rpcrt
    rules:
      - alert: ServiceAway
        expr: >-
          count by (job) (up{job=~"(kvd|paymentd|petstored).*"})
          unless count by (job) (rpcrt_server_ready == 1)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "No server of {{ $labels.job }} can answer"
          description: >-
            See whether they run, and what their logs say. Of a cluster more than half of the
            members are needed; paymentd and petstored need their store.

      - alert: ServerDown
        expr: up{job=~"(kvd|paymentd|petstored).*"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} does not answer"
          description: "See whether it runs, and what its log says."

      - alert: ServerNotReady
        expr: rpcrt_server_ready == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} can't answer what clients read"
          description: >-
            It has lost its store, or the leader of its cluster. 'kvctl doctor' says more.

      # A code's series appears with its first calls, which increase() misses. So a series that is
      # new at a server that was already up counts with its whole value.
      - alert: CallsFailing
        expr: >-
          sum by (job, instance) (
          (rpcrt_server_calls_total{code=~
          "DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED|UNAVAILABLE|INTERNAL|UNKNOWN|DATA_LOSS"}
          unless rpcrt_server_calls_total offset 5m) and on (job, instance) (up offset 5m == 1)
          or increase(rpcrt_server_calls_total{code=~
          "DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED|UNAVAILABLE|INTERNAL|UNKNOWN|DATA_LOSS"}[5m]))
          / sum by (job, instance) (
          (rpcrt_server_calls_total unless rpcrt_server_calls_total offset 5m)
          and on (job, instance) (up offset 5m == 1)
          or increase(rpcrt_server_calls_total[5m])) > 0.1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "More than a tenth of the calls to {{ $labels.instance }} fail"
          description: >-
            They time out or are rejected. Its log names their methods and the reasons.

      - alert: ReloadFailed
        expr: rpcrt_reload_failed == 1
        labels:
          severity: warning
        annotations:
          summary: "SIGHUP has changed nothing at {{ $labels.instance }}"
          description: >-
            A file of certificates, keys or tokens is wrong, and the server would not start with
            it. Its log names the file: put it right, and send SIGHUP again.

      - alert: CertificateEnds
        expr: >-
          rpcrt_certificate_renewal_timestamp_seconds < time()
          and rpcrt_certificate_expiry_timestamp_seconds > time()
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} has to be renewed"
          description: "Put a new certificate there."

      - alert: CertificateEnded
        expr: rpcrt_certificate_expiry_timestamp_seconds <= time()
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} has ended"
          description: >-
            New connections are refused. Put a new certificate there.

  - name: kvd
    rules:
      - alert: StoreFull
        expr: kvd_store_full == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The store at {{ $labels.instance }} refuses whatever would make it grow"
          description: "Make room on its disk, or ask 'kvctl doctor' what else there is to do."

      - alert: StoreStopped
        expr: kvd_store_stopped == 1
        labels:
          severity: critical
        annotations:
          summary: "The store at {{ $labels.instance }} has stopped"
          description: "Its log and 'kvctl doctor' say why, and what to do."

      - alert: StoreGone
        expr: kvd_store_gone == 1
        labels:
          severity: critical
        annotations:
          summary: "The files of the store at {{ $labels.instance }} were deleted or moved"
          description: >-
            What it has is lost when the server ends. Don't end it before 'kvctl snapshot FILE'
            has kept all; 'kvctl doctor' says how to go on.

      - alert: StoreStill
        expr: kvd_store_still_seconds > 5
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs"
          description: >-
            The store waits for a write, and makes no change meanwhile. See what 'dmesg' says of
            that disk, and whether the server's log reports a lack of memory.

      - alert: StoreOverloaded
        expr: increase(kvd_writes_shed_total[5m]) > 0
        for: 6m
        labels:
          severity: warning
        annotations:
          summary: "The store at {{ $labels.instance }} keeps rejecting writes"
          description: >-
            More come than its disk, replicas or cluster can take in time. The rejected ones change
            nothing. Find what has become slow, or which client writes more.

      - alert: DiskNearlyFull
        expr: >-
          kvd_disk_free_bytes < 64 * 1024 * 1024
          or kvd_disk_free_bytes < kvd_store_size_bytes / 8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize1024 }}B are left on the disk of {{ $labels.instance }}"
          description: "Make room there: without it the store can't grow."

      - alert: StoreNearlyFull
        expr: kvd_store_size_bytes > 0.85 * kvd_store_size_max_bytes
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The store at {{ $labels.instance }} has nearly reached --map-size"
          description: >-
            Start it again with more. If nobody needs its history, 'kvctl compact REVISION'
            gives that up. 'kvctl doctor' prints the revision.

      - alert: MemberAway
        expr: >-
          kvd_cluster_member_silence_seconds > 3
          or kvd_cluster_member_lag_entries > 10000
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} has lost its cluster, or is far behind"
          description: >-
            The cluster stands the loss of less than half of its members. See whether this one
            runs, and whether the leader, {{ $labels.instance }}, reaches it.

      - alert: MemberStill
        expr: kvd_cluster_member_still_seconds > 5
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} does not get on, while the others do"
          description: >-
            It lacks changes that the cluster has made, and does not count for a majority. See
            whether its disk works, and what its log and 'kvctl doctor' say.

      - alert: MemberForgot
        expr: kvd_cluster_member_forgot == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} had forgotten what it had confirmed"
          description: >-
            Its data came back from an old copy, or its disk loses writes. It gets what it lacks:
            keep the other members running until then. If nobody has put a copy there, replace the
            disk.

      - alert: MemberCloned
        expr: kvd_cluster_member_cloned == 1
        labels:
          severity: warning
        annotations:
          summary: "Two programs run with the data of {{ $labels.member }}"
          description: >-
            One of them is refused, which 'kvctl doctor' names: end that one.

      - alert: PrimaryAway
        expr: max by (job) (kvd_replication_takes_changes) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Nothing can be changed at {{ $labels.job }}"
          description: >-
            There is no primary, or too few replicas are there to confirm changes. Start what is
            missing; if the primary is lost, 'kvctl promote' a replica.

      - alert: ReplicaAway
        expr: kvd_replica_connected == 0 or kvd_replica_lag_revisions > 10000
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.replica }} does not follow its primary, or is far behind"
          description: >-
            See whether it runs. With --ack async changes are lost if the primary fails now.

      - alert: ReplicaStill
        expr: kvd_replica_still_seconds > 10
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.replica }} is connected, and does not get on"
          description: >-
            It confirms none of the changes that it is sent. See whether its disk works, and what
            its log and 'kvctl doctor' there say.
