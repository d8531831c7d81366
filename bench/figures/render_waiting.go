package main

import (
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/internal/web/page"
)

const waitingDisks = "aws-gp3 azure-s10 azure-p4 aws-gp2"

// waitingCommand runs the sweeps of docs/lab/waiting.md.
const waitingCommand = build + `sweep() { echo "experiment $1"; mkdir "$OUT/$1"; bin/holdfast sim sweep "${@:2}" --seeds 1..3 --report "$OUT/$1"; }
	sweep sync waiting-closed
	sweep rtt waiting-closed --param fsync=17ms --param rtt=0s,2ms,4ms,6ms,8ms,15ms,30ms
	for disk in ` + waitingDisks + `; do
		sweep spread-$disk waiting-spread --disk-profile $disk
		sweep $disk waiting-closed --disk-profile $disk --param fsync=1ms --param clients=1,2,8,32
	done
	sweep limited waiting-open
	sweep unlimited waiting-open --disk-profile aws-gp3 --param policy=at-once,gathered`

const steadyMedians = "steady: medians over the seeds"

// throughputTable has a row for each disk and policy, and a column for each of the values of a parameter.
func throughputTable(columns, values []string, cell func(disk, policy, value string) string) string {
	t := page.Table{Left: 2, Head: append([]string{"puts/s", "policy"}, columns...)}
	for disk := range strings.FieldsSeq(waitingDisks) {
		for _, policy := range []string{"at-once", "at-once+interval=2ms", "gathered"} {
			row := []string{"`" + disk + "`", "`" + policy + "`"}
			for _, value := range values {
				row = append(row, strings.TrimSuffix(cell(disk, policy, value), "/s"))
			}
			t.Rows = append(t.Rows, row)
		}
	}
	return t.Markdown()
}

func waitingSpread(o *output) string {
	return throughputTable([]string{"LAN", "round trips of 1 ms", "2 ms", "4 ms"}, []string{"0s", "1ms", "2ms", "4ms"},
		func(disk, policy, rtt string) string {
			return o.sweepCell("spread-"+disk, steadyMedians, "throughput", policy, rtt, "8")
		})
}

func waitingClosed(o *output) string {
	table := throughputTable([]string{"1 client", "2 clients", "8 clients", "32 clients"}, []string{"1", "2", "8", "32"},
		func(disk, policy, clients string) string {
			return o.sweepCell(disk, steadyMedians, "throughput", policy, "1ms", "0s", clients)
		})
	return image("Throughput of 8 clients against the duration of a sync", "waiting-sync.svg")(o) + "\n\n" +
		image("Throughput of 8 clients with syncs of 17 ms, against the round-trip time", "waiting-rtt.svg")(o) + "\n\n" + table
}

func waitingOpen(o *output) string {
	const members, seconds = 3, 10 // of the experiment's window
	t := page.Table{Head: []string{"puts/s", "100 IOPS: syncs/s", "syncs per put", "p99", "p99 with a wait of 10 ms", "3,000 IOPS: p99", "p99 with `at-once`"}}
	for _, rate := range []string{"10", "25", "50", "70", "100", "200", "400"} {
		cell := func(experiment, column, policy string) string {
			return strings.TrimSuffix(o.sweepCell(experiment, steadyMedians, column, policy, rate+"/s"), "/s")
		}
		syncs := o.number(cell("limited", "fsyncs", "gathered")) / members / seconds
		puts := o.number(cell("limited", "throughput", "gathered"))
		t.Rows = append(t.Rows, []string{rate, fmt.Sprintf("%.0f", syncs), fmt.Sprintf("%.1f", syncs/puts),
			cell("limited", "p99", "gathered"), cell("limited", "p99", "at-once+interval=10ms"),
			cell("unlimited", "p99", "gathered"), cell("unlimited", "p99", "at-once")})
	}
	return image("Mean latency against the arrival rate, on a disk with 100 IOPS", "waiting-rate.svg")(o) + "\n\n" + t.Markdown()
}
