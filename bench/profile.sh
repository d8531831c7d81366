#!/bin/bash
# Records the CPU profile for profile-guided optimization: three members under load, merged with the simulator.
# Usage: bench/profile.sh OUTPUT, in the root of the checkout. PORT is the first member's client port.
set -euo pipefail
output=$1 port=${PORT:-22379} work=$(mktemp -d) cluster=
trap '[ -z "$cluster" ] || kill "$cluster"; wait; rm -r "$work"' EXIT

# -trimpath keeps this machine's paths out of the profile.
go build -trimpath -o "$work/holdfast" ./cmd/holdfast
go test -trimpath -vet=off -run '^$' -bench '^BenchmarkProfile$' -benchtime 100x -o "$work/sim.test" -cpuprofile "$work/sim.prof" ./sim

"$work/holdfast" local --port "$port" -- --enable-pprof >"$work/log" 2>&1 &
cluster=$!
endpoints=127.0.0.1:$port,127.0.0.1:$((port + 10)),127.0.0.1:$((port + 20))
until grep -q 'ready to serve client' "$work/log"; do
	kill -0 "$cluster" 2>/dev/null || { cluster=; cat "$work/log" >&2; exit 1; }
	sleep 0.2
done

# record OPERATION CLIENTS SECONDS
record() {
	echo "profiling $1 with $2 clients" >&2
	local member pid pids=()
	for member in ${endpoints//,/ }; do
		curl -fsS --retry 3 --retry-connrefused -o "$work/$1-$2-${member#*:}.prof" "http://$member/debug/pprof/profile?seconds=$3" &
		pids+=($!)
	done
	"$work/holdfast" bench kv "$1" --endpoints "$endpoints" --clients "$2" --for "$3s" --rounds 1 >/dev/null
	for pid in "${pids[@]}"; do wait "$pid"; done
}
record put 1000 10
record get 1000 10
record txn 100 5
record mixed 1 4
record list 10 2
record watch 1 2
record renew 100 2

go tool pprof -proto -output "$output" "$work"/*.prof
