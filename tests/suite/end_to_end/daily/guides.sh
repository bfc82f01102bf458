# shellcheck shell=bash
# Runs commands of the guides in $DOCS on one node, which then grows into a fleet. guides.rs runs this script in an empty folder, and
# compares the screen with the file `shown`, which collects the output that the guides show for these commands.
set -eu
export COLUMNS=1000
ROOT=$PWD
NODES=
trap 'kill $NODES 2>/dev/null || true; wait' EXIT

# expect CODE COMMAND...
expect() {
  local code=0
  "${@:2}" || code=$?
  [ "$code" = "$1" ] || { echo "exit code $code, not $1: ${*:2}" && exit 1; }
}

# Prints the first command in the blocks of $PAGE that begins with $1, with this machine's paths and addresses.
from_page() {
  awk -v start="$1" -v shown="$ROOT/shown" '
    /^```/ { if (found) exit; kind = substr($0, 4); next }
    found { if (kind != "console" || /^\$ /) exit; print >>shown; next }
    (kind == "sh" || (kind == "console" && sub(/^\$ /, ""))) && index($0, start) == 1 { found = 1; print }
    END { if (!found) print "echo the page has no such command; (exit 127)" }' "$DOCS/$PAGE" |
    sed -E "s#/var/lib/skein#$ROOT#; s#/etc/skein/##; s#0.0.0.0:7400#$API_ADDRESS#; s#(0.0.0.0|skein-1):7401#$FLEET_ADDRESS#g"
}

# guide START [CODE]: runs that command, which must exit with CODE, by default 0.
guide() {
  local command
  command=$(from_page "$1")
  echo "$PAGE: $1"
  expect "${2:-0}" eval "$command"
}

# Runs the command that begins with $1 on a terminal, and answers its question with yes.
confirm() {
  echo y | "$PYTHON" -c 'import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))' bash -c "$(from_page "$1")"
}

# Prints the first YAML block of $PAGE that contains $1.
yaml_with() {
  awk -v words="$1" '/^```/ { if (inside && index(block, words)) { printf "%s", block; exit } inside = /yaml/; block = ""; next }
    { block = block $0 "\n" }' "$DOCS/$PAGE" | grep .
}

eventually() {
  for _ in $(seq 600); do
    if eval "$1" >/dev/null 2>&1; then return; fi
    sleep 0.5
  done
  eval "$1"
}

# write TABLE FILE HEADER ROW...: the file is old enough to count as settled.
write() {
  local path=$ROOT/warehouse/${1/./.db/}/$2
  mkdir -p "$(dirname "$path")"
  printf '%s\n' "${@:3}" >"$path"
  touch -d '1 hour ago' "$path"
}

header() { printf 'apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: %s, owner: team-%s }\n' "$1" "$1"; }

# policy NAME [LINE...]: a policy for the database of that name.
policy() {
  header "$1"
  echo spec:
  printf '  %s\n' "source: { connection: legacy, include: ['$1.*'] }" 'target: { connection: lake }' "${@:2}"
}

publish() {
  expect 3 skein apply "$1.yaml" --wait
  skein approve "$1" --yes
  skein wait "$1"
}

# start NAME COMMAND: starts a node, and waits until it listens.
start() {
  eval "exec env $2" >"$1.log" 2>&1 &
  NODES="$NODES $!"
  eventually "grep 'listens at' $1.log || ! kill -0 $!"
  kill -0 $! || { cat "$1.log" && exit 1; }
}

write events.plays dt=2026-12-28/0.csv id,song 1,a 2,b
for day in 25 26 27; do write events.clicks dt=2026-12-$day/0.csv id,referrer 1,a; done
write music.plays dt=1/0.csv id,title 1,one 2,two
write music.songs 0.csv id,title 1,one
for table in lists tracks; do write playlists.$table 0.csv id,title 1,one; done
write shop.orders dt=1/0.csv id,cents 1,5000000000
write crm.people 0.csv id,email,ssn,user,updated_at,phone 1,A@example.org,078-05-1120,ada,2026-01-01,555-0100
write parts.shipments 0.csv part_id,shipped_at 2,2026-01-05 1,2026-02-05
skein init --source warehouse --target lake --team platform --listen "$API_ADDRESS"
export SKEIN_SERVER=https://$API_ADDRESS SKEIN_TOKEN_FILE=$ROOT/node/token
start alone 'skein-node --config skein-node.yaml'

PAGE=connect/hive.md
guide 'skein connections check legacy'
PAGE=connect/catalogs.md
guide 'skein connections check lake'

PAGE=operate/pipelines.md
policy playlists 'approval: { required: false }' >policy.yaml
guide 'skein apply policy.yaml --no-wait'
guide 'skein wait playlists'

PAGE=migrate/layout.md
{ header parts && yaml_with sortBy && echo "  source: { connection: legacy, include: ['parts.*'] }"; } >parts.yaml
publish parts
grep -q '"month"' lake/parts/shipments/metadata/*.metadata.json

PAGE=migrate/verify.md
policy music >music.yaml
publish music
guide 'skein bundle'
guide 'tar xzf'
guide 'skein-music/check.sh'
guide 'skein report --team'
write music.plays dt=1/0.csv id,title 1,one 2,too
guide 'skein verify music.plays' 3
find lake/playlists -name '*.parquet' -delete
guide 'skein verify --policy playlists --repair'

PAGE=migrate/fix.md
policy shop 'schema: { cast: [{ column: cents, type: int }] }' 'approval: { required: false }' >shop.yaml
expect 3 skein apply shop.yaml --wait
eventually 'skein inbox --only proposals | grep shop.orders'
guide 'skein proposals show'
confirm 'skein proposals accept'
skein wait shop
policy crm >policy.yaml
guide 'skein agent'

PAGE=migrate/jobs.md
mkdir -p checkout/src
cd checkout
echo 'INSERT OVERWRITE TABLE shop.orders PARTITION (dt) SELECT id, cents, dt FROM staging.orders;' >src/load.sql
guide 'skein consumers scan . ' 2
guide 'skein consumers rewrite'
guide 'skein consumers mapping'
guide 'skein consumers scan src --mapping mapping.json -o' 2
guide 'skein consumers scan src --mapping mapping.json --baseline'
guide 'skein consumers views'
mkdir jobs
grep -A 2 -F '$ cat jobs/load.sql' "$DOCS/$PAGE" | tail -n 2 >jobs/load.sql
guide 'skein consumers scan jobs' 2
cd ..

PAGE=operate/access.md
guide 'skein token create'
guide 'skein token list'
guide 'skein token revoke'
guide 'skein whoami'
policy crm >crm.yaml
publish crm
policy crm 'schema: { drop: [phone] }' >crm.yaml
skein apply crm.yaml
guide 'skein inbox --only approvals'
confirm 'skein reject crm'
guide 'skein policies show crm'
guide 'skein audit list'
guide 'skein audit verify'
guide 'skein audit export'

PAGE=operate/monitor.md
guide 'skein logs'
PAGE=operate/console.md
guide 'skein list'

PAGE=migrate/sync.md
{ header events && yaml_with follow; } >events.yaml
printf '  %s\n' 'schema: { drop: [{ column: referrer, ifMissing: skip }] }' 'cutover: { quiet: 1s, probation: 1s }' >>events.yaml
publish events
write events.plays dt=2026-12-29/0.csv id,song 3,c
guide 'skein sync events.plays --wait'
write events.plays dt=2026-12-28/0.csv id,song 1,bad 2,bad
guide 'skein sync events.plays --wait'
guide 'skein rounds'
guide 'skein rollback events.plays --partition'
write events.plays dt=2026-12-28/0.csv id,song 1,a 2,b
guide 'skein resume'
guide 'skein sync events.plays --wait'
rm -r warehouse/events.db/clicks/dt=2026-12-2[67]
expect 3 skein sync events.clicks --wait
guide 'skein show events.clicks --diff' 2
guide 'skein approve events.clicks'
skein sync events.clicks --wait

PAGE=migrate/cutover.md
guide 'skein cutover --policy events --dry-run'
guide 'skein cutover --policy events --yes' 3
guide 'skein approve events'
guide 'skein cutovers 1 --wait' 3
guide 'skein cutover --policy events --confirm'
write events.plays dt=2026-12-30/0.csv id,song 4,d
guide 'skein sync events.plays --late'

PAGE=migrate/retire.md
eventually 'skein retire events.clicks --dry-run'
guide 'skein retire'

PAGE=operate/fleet.md
# shellcheck disable=SC2086 # It is a list.
kill $NODES
wait
NODES=
guide 'skein fleet init'
start skein-1 "$(from_page 'skein-node --config')"
for name in skein-2 skein-3; do
  sed "s|listen: .*|listen: 127.0.0.1:0|; s|dataDir: .*|dataDir: $ROOT/$name\n  name: $name|; /advertise:/d" skein-node.yaml >node.yaml
  start $name "$(from_page SKEIN_JOIN_TOKEN | sed "s|=skein-join.… |=$(skein fleet token) |")"
done
eventually 'skein fleet show | grep "healthy, with 3 active"'
guide 'skein fleet show'
guide 'skein-node check-config'
guide 'skein node list'
guide 'skein node drain skein-2 --reason'
guide 'skein node drain skein-2 --cancel'
skein verify crm.people
