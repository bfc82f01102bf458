apiVersion: scaffolder.backstage.io/v1beta3
kind: Template
metadata:
  name: migrate-to-iceberg
  title: Migrate tables to Iceberg
  description: Plans the migration of Hive tables, and submits the plans for approval.
spec:
  type: migration
  owner: group:default/team-platform
  parameters:
    - title: Tables
      required: [name, team, tables]
      properties:
        name: { title: Policy name, type: string, pattern: '^[a-z0-9][a-z0-9-]*$' }
        team: { title: Team, type: string }
        tables: { title: Tables, type: string, description: 'A table or a pattern, such as podcasts.*' }
  steps:
    - id: plan
      name: Plan
      action: skein:plan
      input:
        policy:
          apiVersion: skein/v1
          kind: MigrationPolicy
          metadata:
            name: ${{ parameters.name }}
            owner: ${{ parameters.team }}
          spec:
            source:
              connection: legacy
              include:
                - ${{ parameters.tables }}
            target: { connection: lake }
            cutover:
              require: [consumersScanned, writersMoved, views, timestamps, external]
    - id: apply
      name: Submit
      action: skein:apply
      input:
        policy: ${{ steps.plan.output.document }}
        reason: from the template migrate-to-iceberg
  output:
    links:
      - title: Follow the migrations
        url: ${{ steps.apply.output.url }}
