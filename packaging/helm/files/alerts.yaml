groups:
  - name: skein
    rules:
      - alert: SkeinNoQuorum
        expr: max by (namespace, job) (skein_fleet_quorum) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The fleet has no quorum, so no migration goes on.
          description: Start the missing voters. `skein fleet show` names them.
      - alert: SkeinDown
        expr: count by (namespace, job) (last_over_time(skein_slots[1h])) unless count by (namespace, job) (skein_slots)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No node of the fleet can be scraped.
          description: Read the logs of the core nodes.
      - alert: SkeinInvariantBroken
        expr: sum by (namespace, job) (skein_invariants_broken_total) > 0
        labels: { severity: critical }
        annotations:
          summary: A node found the ledger in a state that must not occur.
          description: Keep the node's log, and report this bug.
      - alert: SkeinCertificates
        expr: max by (namespace, job) (skein_certificate_warnings) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: A certificate expires within four weeks, or too few nodes can sign.
          description: Run `skein fleet show`, which names the certificate and the cure.
      - alert: SkeinDifference
        expr: sum by (namespace, job) (increase(skein_differences_total[30m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A migration paused for a difference.
          description: Run `skein list --phase paused`.
      - alert: SkeinQuarantine
        expr: max by (namespace, job) (skein_migrations{phase="quarantined"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Migrations have failed and wait for a person.
          description: Run `skein quarantine list`.
      - alert: SkeinLagging
        expr: max by (namespace, job, policy) (skein_follow_tables_overdue) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Followed tables are further behind their sources than their policy's maxLag.
          description: Run `skein list --policy {{ $labels.policy }}`.
      - alert: SkeinCannotScale
        expr: >-
          max by (namespace, job) (skein_scaling_trouble) > 0
          or max by (namespace, job) (skein_scaling_wanted_nodes) > max by (namespace, job) (skein_fleet_nodes_active)
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: The fleet does not get the nodes that it wants.
          description: Run `skein fleet demand`.
