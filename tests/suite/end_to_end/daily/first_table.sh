# shellcheck shell=bash
# Migrates $TABLE of the folder $WAREHOUSE, and rolls it back. first_table.rs runs this script.

mkdir skein-first
cd skein-first || exit

cat > node.yaml <<END
node:
  listen: 127.0.0.1:7400
  dataDir: $PWD/node
  tombstoneSeconds: 0   # the rollback leaves no empty table
connections:
  legacy:
    kind: hive-files
    warehouse: $WAREHOUSE
    writerTimeZone: UTC
  lake:
    kind: iceberg
    catalogFile: $PWD/lake/catalog.db
    warehouse: $PWD/lake
END
skein-node --config node.yaml > node.log 2>&1 &
NODE=$!

export SKEIN_SERVER=https://127.0.0.1:7400 SKEIN_TOKEN_FILE=$PWD/node/token
while kill -0 $NODE && ! skein whoami 2>/dev/null; do sleep 1; done
skein connections legacy

cat > policy.yaml <<END
apiVersion: skein/v1
kind: MigrationPolicy
metadata: { name: first-table, owner: my-team }
spec:
  source: { connection: legacy, include: ["$TABLE"] }
  target: { connection: lake }
END
skein plan policy.yaml --dataset "$TABLE"

skein apply policy.yaml --wait

skein approve --policy first-table --yes
skein wait first-table

skein report "$TABLE" --verbose

skein rollback "$TABLE" --yes
skein wait first-table
kill $NODE
