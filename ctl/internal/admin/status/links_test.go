package status

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestLinksAreWarnings(t *testing.T) {
	type edits = []func(*Row)
	sees := func(peer, path, via, err string) func(*Row) {
		return func(r *Row) {
			r.Links = append(r.Links, reason.Link{Peer: peer, Path: path, Via: via, Error: err})
		}
	}
	leaderless := noting("etcdserver: no leader")
	for name, c := range map[string]struct {
		a, b, c     edits
		want, never string // in the output; want has one fragment per line
		fails       bool
	}{
		"direct": {a: edits{sees("2", "direct", "", "")}, b: edits{sees("1", "direct", "", "")}, never: "link"},
		"one-way": {
			a: edits{sees("2", "inbound", "", "refused"), sees("3", "direct", "", "")}, b: edits{sees("1", "outbound", "", "")},
			want: "links: a – c direct, b → a one-way\nlink b → a is one-way: a can't dial b: refused\nholdfast member update b ",
		},
		"one-way, from one report": {b: edits{sees("1", "outbound", "", "")}, want: "link b → a is one-way: a can't dial b"},
		"one-way without a quorum": {
			a: edits{leaderless, sees("2", "inbound", "", "")}, b: edits{leaderless}, c: edits{leaderless},
			want: "if b has a new address: make sure that no copy of the member runs, and restart the member with --vouch-peer-url", never: "member update", fails: true,
		},
		"unlisted address": {
			a:    edits{sees("2", "direct", "", ""), func(r *Row) { r.Links[0].UnlistedURL = "http://new:2380" }},
			want: "b is not at its listed peer URL\nholdfast member update b --peer-urls http://new:2380",
		},
		"relayed":       {a: edits{sees("2", "relayed", "3", "")}, want: "link a – b is relayed by c"},
		"down":          {a: edits{sees("2", "direct", "", "")}, b: edits{sees("1", "down", "", "")}, want: "link a – b is down"},
		"absent member": {a: edits{sees("2", "down", "", "")}, b: edits{silent(errors.New("refused"))}, want: "links: a – b down", never: "link a", fails: true},
	} {
		rows := []Row{rowOfMember(1, "a", c.a...), rowOfMember(2, "b", c.b...), rowOfMember(3, "c", c.c...)}
		judge(rows)
		var page bytes.Buffer
		if err := printStatus(&page, &page, rows, style{}); err != nil {
			t.Fatal(err)
		}
		lacks := func(text string) bool { return !strings.Contains(page.String(), text) }
		if slices.ContainsFunc(strings.Split(c.want, "\n"), lacks) || c.never != "" && !lacks(c.never) || (verdict(rows) != nil) != c.fails {
			t.Errorf("%s: %v\n%s", name, verdict(rows), &page)
		}
	}
}

func TestMembersReportLinks(t *testing.T) {
	cluster := servertest.Start(t, 2)
	poll.Within(t, poll.Limit, func() error {
		out, err := holdfast(t, "status", "-o", "json", "--endpoints", cluster.Addr(0))
		var rows []Row
		if err == nil && json.Unmarshal([]byte(out), &rows) == nil && len(rows) == 2 &&
			slices.Equal(rows[0].Links, []reason.Link{{Peer: rows[1].ID, Path: "direct"}}) {
			return nil
		}
		return fmt.Errorf("no direct link: %v\n%s", err, out)
	})
}
