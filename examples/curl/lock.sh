#!/usr/bin/env bash
# Processes that take turns with a lock, and increase a counter by one in each turn, with nothing but curl.
#
#   ./lock.sh a 10 & ./lock.sh b 10
#   STALL=10 ./lock.sh sleeper 1 & ./lock.sh b 50
#
# The holder of the lock owns a key with its lease. A holder that is suspended for longer than the TTL loses the lock
# without noticing. So each write is a transaction that succeeds only while the lock's key is still the holder's own.
set -euo pipefail
. "$(dirname "$0")/client.sh"
: "${TTL:=5}" "${STALL:=0}" # seconds; the first turn sleeps for STALL while it holds the lock, as if suspended

name=${1:-worker} turns=${2:-10}
counter=$(b64 jobs/curl-counter)

get() { post kv/range "{\"key\":\"$1\"}" | jq -c '.kvs[0] // empty'; }

# count KEY TOKEN MARK: increases the counter by one and prints it; fails if the lock was lost.
count() {
	local kv number mod answer earlier
	while :; do
		kv=$(get "$counter")
		number=$(($(jq -r '.value | @base64d' <<<"${kv:-"{\"value\":\"MA==\"}"}") + 1))
		mod=$(jq -r '.mod_revision // 0' <<<"${kv:-"{}"}")
		answer=$(post kv/txn "{
			\"compare\": [
				{\"key\": \"$1\", \"target\": \"CREATE\", \"create_revision\": \"$2\"},
				{\"key\": \"$3\", \"target\": \"CREATE\", \"create_revision\": \"0\"},
				{\"key\": \"$counter\", \"target\": \"MOD\", \"mod_revision\": \"$mod\"}],
			\"success\": [
				{\"request_put\": {\"key\": \"$counter\", \"value\": \"$(b64 "$number")\"}},
				{\"request_put\": {\"key\": \"$3\", \"value\": \"$(b64 "$number")\"}}],
			\"failure\": [
				{\"request_range\": {\"key\": \"$3\"}},
				{\"request_range\": {\"key\": \"$1\"}}]}")
		if [ "$(jq -r '.succeeded // false' <<<"$answer")" = true ]; then
			echo "$number"
			return
		fi
		# The mark exists if an earlier attempt of this turn has counted although no answer came.
		earlier=$(jq -r '.responses[0].response_range.kvs[0].value // empty | @base64d' <<<"$answer")
		[ -z "$earlier" ] || { echo "$earlier" && return; }
		[ "$(jq -r '.responses[1].response_range.kvs[0].create_revision // 0' <<<"$answer")" = "$2" ] || return 1
	done
}

turn=0 keeper=
trap '[ -z "$keeper" ] || kill "$keeper" 2>/dev/null || true' EXIT # after an error, nobody must renew the lease
while [ "$turn" -lt "$turns" ]; do
	lease=$(post lease/grant "{\"TTL\":\"$TTL\"}" | jq -r .ID)
	# Waiting for the lock may take longer than one request may. post then repeats the request, which keeps its place in
	# line because it has the same lease. The lease is renewed meanwhile.
	while sleep 1; do post lease/keepalive "{\"ID\":\"$lease\"}" >/dev/null; done &
	keeper=$!
	key=$(post lock/lock "{\"name\":\"$(b64 locks/curl)\",\"lease\":\"$lease\"}" | jq -r .key) || key=
	token= # stays empty if the lease has expired during the wait
	[ -z "$key" ] || token=$(get "$key" | jq -r .create_revision)
	if [ "$STALL" != 0 ]; then # a suspended process doesn't renew its lease
		kill "$keeper"
		sleep "$STALL"
		STALL=0
	fi
	if [ -n "$token" ] && number=$(count "$key" "$token" "$(b64 "jobs/curl-marks/$name/$turn")"); then
		echo "$name counted $number with token $token"
		turn=$((turn + 1))
	else
		echo "$name lost its turn: the lock is no longer its own"
	fi
	{ kill "$keeper" && wait "$keeper"; } 2>/dev/null || true
	keeper=
	post lease/revoke "{\"ID\":\"$lease\"}" >/dev/null || true
done
