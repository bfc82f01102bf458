#!/bin/sh
# Checks this folder. README.md says what each way proves.
set -eu
cd "$(dirname "$0")"

# Runs the queries of all tables in one go and compares what they give with what was recorded.
compare() {
    what=$1
    shift
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    find migrations -name "$what.sql" -exec cat {} + > "$work/queries.sql"
    find migrations -name "$what.expected" -exec cat {} + | sort > "$work/expected"
    count=$(wc -l < "$work/expected" | tr -d ' ')
    find migrations -name missing.txt -exec grep -H "^$what.sql: " {} + | sed 's/^/Not checked: /'
    if [ "$count" -eq 0 ]; then
        echo "No table here has a $what to ask for."
        exit 1
    fi
    if [ "$what" = source ]; then
        "$@" -f "$work/queries.sql" > "$work/answers"
    else
        extensions='INSTALL iceberg; LOAD iceberg;'
        # An installation needs the internet, so local tables do without httpfs.
        if grep -q "iceberg_scan('[A-Za-z0-9]*://" "$work/queries.sql"; then
            extensions="$extensions INSTALL httpfs; LOAD httpfs;"
        fi
        { echo "$extensions"; cat "$work/queries.sql"; } | "$@" > "$work/answers"
    fi
    # Programs frame their answers in different ways; a line of ours begins with the table's folder.
    tr -d '"\r' < "$work/answers" | grep -E '^[A-Za-z0-9._-]+ [0-9]+( -?[0-9]+)?$' | sort > "$work/found" || true
    if diff "$work/expected" "$work/found"; then
        echo "All $count ${what}s are as they were recorded."
    else
        echo "Lines with < were recorded, lines with > were found now."
        exit 1
    fi
}

# Compares each plan.json with the hash in its table's last approval.
approvals() {
    count=0
    failed=0
    for history in migrations/*/migration.json; do
        [ -f "$history" ] || continue
        approved=$(sed -n '/^  "approved": \[$/{n;s/[^0-9a-f]//g;p;}' "$history")
        [ -n "$approved" ] || continue
        folder=$(dirname "$history")
        if [ ! -f "$folder/plan.json" ] && grep -qs '^plan.json: ' "$folder/missing.txt"; then
            echo "Not checked: $(grep -H '^plan.json: ' "$folder/missing.txt")"
        elif echo "$approved  $folder/plan.json" | sha256sum --check --quiet; then
            count=$((count + 1))
        else
            failed=1
        fi
    done
    [ "$failed" -eq 0 ] && echo "$count plans are as they were approved."
}

case "${1:-files}" in
    files) sha256sum --check --quiet SHA256SUMS && echo "All files are as they were written." ;;
    approvals) approvals ;;
    # shellcheck disable=SC2086
    source) compare source ${SPARK_SQL:-spark-sql -S} ;;
    # shellcheck disable=SC2086
    target) compare target ${DUCKDB:-duckdb -csv -noheader} ;;
    *) echo "usage: $0 [files|approvals|source|target]" >&2; exit 2 ;;
esac
