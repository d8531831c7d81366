package main

import (
	"fmt"

	"github.com/holdfast-db/holdfast/internal/web/page"
)

func migrationTable(o *output) string {
	o.match(`^--- PASS: TestPauses `)
	t := page.Table{Left: 2, Head: []string{"procedure", "to", "reads pause", "writes pause", "holders that gave up"}}
	seconds := func(text string) string { return fmt.Sprintf("%.1f s", o.number(text)) }
	for _, m := range o.matches(`^pause: (stopped|fenced) to (\w+), wait (\d+) s: reads (\S+) s, writes (\S+) s, (\d+ of \d+) holders gave up$`) {
		procedure := map[string]string{"stopped": "without a fence", "fenced": "fenced"}[m[0]]
		if m[2] != "0" {
			procedure += fmt.Sprintf(", with a wait of %s s before the switch", m[2])
		}
		t.Rows = append(t.Rows, []string{procedure, m[1], seconds(m[3]), seconds(m[4]), m[5]})
	}
	o.require(len(t.Rows) == len(o.matches(`^pause: `)), "a pause has another format")
	setup := o.match(`^setup: (\d+) members, (\d+) MB, TTL (\d+) s$`)
	return t.Markdown() + fmt.Sprintf("\nThe cluster has %s members and %s MB of values, and both holders have a TTL of %s s.", setup[0], setup[1], setup[2])
}
