package main

import (
	"fmt"

	"github.com/holdfast-db/holdfast/internal/web/page"
)

// quorumsCommand prints the last run for each pair of sizes: the first failure, or else the last seed.
const quorumsCommand = holdfast + `sim sweep flexible-quorums --protocol flexible-raft --seeds 1..5 --report "$OUT" >&2
	for e in 1 2 3 4 5; do for r in 1 2 3 4 5; do
		{ bin/holdfast sim --protocol flexible-raft --nodes 5 --seeds 1..300 --workers 1 -o json --report "$OUT" \
			--set Protocol.ElectionQuorum=$e --set Protocol.ReplicationQuorum=$r || [ $? = 11 ]; } | tail -n 1
	done; done`

func quorumsTable(o *output) string {
	const members = 5
	runs := decode[struct {
		Seed           int
		Verdict, Check string
	}](o)
	if !o.require(len(runs) == members*members, "%d results for %d pairs of sizes", len(runs), members*members) {
		return ""
	}
	t := page.Table{Left: 1 + members, Head: []string{"E"}}
	for e := range members {
		t.Head = append(t.Head, fmt.Sprintf("R = %d", e+1))
		row := []string{fmt.Sprint(e + 1)}
		for _, r := range runs[e*members:][:members] {
			if r.Verdict == "passed" {
				row = append(row, "**passed**")
			} else {
				row = append(row, fmt.Sprintf("%s (%d)", r.Check, r.Seed))
			}
		}
		t.Rows = append(t.Rows, row)
	}
	return t.Markdown()
}

const protocolsCommand = build + `for p in short-raft holdfast-raft sim/consensus/etcdraft; do
		echo "protocol $p"; bin/holdfast sim --protocol $p --seeds 1..2000 --report "$OUT"
	done`

func protocolsTable(o *output) string {
	counters := []string{"writes acknowledged", "reads served", "restarts", "snapshots installed"}
	t := page.Table{Left: 1, Head: append([]string{"protocol", "seeds", "failed"}, counters...)}
	for _, m := range o.matches(`(?s)protocol (\S+)\n.*?\n(\d+) runs, (\d+) failed`) {
		row := []string{"`" + m[0] + "`", m[1], m[2]}
		for _, counter := range counters {
			row = append(row, o.match(`(?s)protocol ` + m[0] + `\n.*?\n` + counter + ` +(\d+)`)[0])
		}
		t.Rows = append(t.Rows, row)
	}
	return t.Markdown()
}
