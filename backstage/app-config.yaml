# The app for trying and testing. `run try` adds the addresses and the section `skein`.
app:
  title: Skein in Backstage
  baseUrl: http://127.0.0.1:7007
  packages: all
  extensions:
    - page:catalog: { config: { path: / } }
    - entity-card:skein/migration
    - entity-card:skein/dataset
    - entity-card:skein/team
organization: { name: Example }
backend:
  baseUrl: http://127.0.0.1:7007
  listen: { host: 127.0.0.1, port: 7007 }
  database: { client: better-sqlite3, connection: ':memory:' }
  csp: { upgrade-insecure-requests: false }
auth:
  providers: { example: {} }
permission: { enabled: true }
catalog:
  rules:
    - allow: [User, Group, Resource, Template]
  locations:
    - { type: file, target: ../../examples/org.yaml }
    - { type: file, target: ../../examples/template.yaml }
