# Uses the commands, flags and variables that release 0.2.0 added. Frozen: it must pass with every
# later release. It expects the program in $PROGRAM, and REJOIN_BACKUP_* variables for a bucket.
set -euo pipefail
trap 'kill $(jobs -p); wait' EXIT

rejoin() { "$PROGRAM" "$@"; }
has() { [[ $(cat) == *"$1"* ]]; }
field() { python3 -c "import json, sys; print(json.load(sys.stdin)$1)"; }
eventually() { until "$@" >/dev/null; do sleep 0.05; done; }

export REJOIN_NAME=hub REJOIN_DIRECTORY=hub REJOIN_SPACES=s,scratch REJOIN_BACKUP_SCHEDULED=no
rejoin keys hub.key
rejoin node --check --set spaces.0.history=full --http-listen 127.0.0.1:7081 | has 127.0.0.1:7081
echo 'name = "plain"' >plain.toml
rejoin node --check --no-variables --config plain.toml | has '"plain"'

"$PROGRAM" node --listen '127.0.0.1:*' --key-file hub.key --overlay '{}' \
  --devices '[{names = "shop-*", read = ["s"], write = ["{name}"]}]' \
  --redis-listen 127.0.0.1:0 --set redis.require_token=off --set redis.databases=cache \
  --set spaces.0.history=full &
eventually rejoin status

echo 'Turn it off.' >manual.txt
reference=$(rejoin attachment add --space s --peers 0 --timeout 60 manual.txt)
rejoin set --space s /manual "$reference"
rejoin attachment get --space s --timeout 60 "$reference" copy.txt
cmp manual.txt copy.txt
rejoin attachment status --space s --json "$reference" | field '["complete"]' | has True

rejoin set --space s /notes/n1 '{"body": "window seat", "year": 2026, "v": [1, 0]}'
rejoin set --space s /notes/n2 '{"body": "aisle seat", "year": 2024, "v": [0, 1]}'
rejoin index create --space s notes '/notes/*' --field year --field when=/year --text /body \
  --no-stemming --vector /v --dimensions 2 --author ann --note why --json
first_hit() { rejoin search --space s --json notes "$@" | field '["hits"][0]["path"]'; }
first_hit window seat --match phrase --path /notes | has /notes/n1
first_hit --filter '{"year": {"$lt": 2025}}' --select /body | has /notes/n2
echo '[0, 3]' >vector.json
first_hit --vector vector.json --allow-stale | has /notes/n2
cursor=$(rejoin search --space s --json notes --order=-when --limit 1 | field '["next"]')
first_hit --order=-when --limit 1 --cursor "$cursor" | has /notes/n2
rejoin index list --space s --json | field '["indexes"][0]["name"]' | has notes
rejoin index drop --space s notes --author ann --note why --json

env -i "$PROGRAM" node --directory copy --http-listen '' --redis-listen 127.0.0.1:0 \
  --redis-require-token false &
eventually rejoin status --socket copy/admin.sock
redis_of() { echo "redis://$(rejoin status --socket "$1/admin.sock" --json | field '["redis"]')"; }
rejoin set --space cache /redis/greeting hello
rejoin import-redis --match 'greet*' "$(redis_of hub)/0" "$(redis_of copy)"
rejoin get --socket copy/admin.sock --space redis /redis/greeting | has hello

token=$(rejoin devices invite shop-1 --valid 600 --author ann)
rejoin devices list --names 'shop-*' --state invited --sort name --limit 5 --json | has shop-1
env -i "$PROGRAM" enrol - --config shop.toml --directory shop --metered --timeout 60 <<<"$token"
env -i "$PROGRAM" node --check --config shop.toml | has shop-1
rejoin devices revoke shop-1 --author ann
rejoin held list --spaces '*' --limit 5 --json | field '["matching"]' | has 0

rejoin remove --space s --in-steps /notes
rejoin space close s
rejoin space delete scratch --yes --timeout 60

rejoin backup --upload --full
moment=$(date --utc +%FT%T.%3NZ)
rejoin set --space s /later 1
rejoin backup --upload
[[ $(rejoin backup --list | grep -c s3://) == 2 ]]
rejoin restore --check "$REJOIN_BACKUP_URL"
rejoin restore --directory then --at "$moment" "$REJOIN_BACKUP_URL/hub"
state=$(rejoin inspect then --export s)
[[ $state == *"$reference"* && $state != *later* ]]
rejoin inspect then --json | has system_spaces
