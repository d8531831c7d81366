package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// wallClocks are the files that take a number out of a time.Time: only such a
// number can be wrong by the step of a wall clock, for differences of a Time count
// by its monotonic reading, as tickers and deadlines do. So what a step of an hour
// can do in a server is this list, and none of it decides about data.
var wallClocks = map[string]string{
	"server/internal/driver/published.go":        "a gauge that says, by its name, when history was compacted last",
	"server/offline/datadir/etcd.go":             "the modification time of a file, compared only for equality with that of the same file",
	"server/offline/datadir/etcd_v2_store.go":    "expiry times that etcd has stored, compared with each other",
	"server/internal/metrics/report.go":          "a gauge of a certificate's expiry, which X.509 states in wall time",
	"server/offline/revision.go":                 "the first revision after a restore; a clock that is behind the backup gives a fixed raise instead",
	"server/internal/token/date.go":              "dates a login for a later start: a step makes clients log in again, or gives a token one more TTL",
	"server/internal/token/jwt.go":               "a JWT says in wall time when it ends (RFC 7519): a step makes clients log in again, or lets a token live on",
	"internal/base/pki/authority.go":             "`holdfast cert` dates what it signs, as X.509 asks",
	"server/internal/machine/machine_linux.go":   "compares two file times, which have no monotonic reading",
	"test/sick/client.go":                        "dates a test's requests, on the clock that a Java process shares",
	"test/sick/trial.go":                         "reads those dates",
	"torture/command.go":                         "a seed, printed",
	"ctl/internal/archive/format.go":             "an archive dates its entries; their order comes from the log, and retention also needs the monotonic clock",
	"server/internal/driver/replica.go":          "the time that a leader records with its entries, which orders and deletes nothing",
	"server/api/history.go":                      "turns \"10m ago\" into a time, which the command prints with the revision that it chose",
	"ctl/internal/keys/changeset/attribution.go": "shows a recorded time, and reads no clock",
	"ctl/internal/keys/changeset/moment.go":      "sends the time that a user has named; a clock that disagrees with the member's only makes that time ambiguous",
	"ctl/internal/keys/changeset/point.go":       "rejects a time before 1970",
	"ctl/internal/console/protobuf.go":           "shows a timestamp that Kubernetes has stored, and reads no clock",
}

// TestWallClock: nobody else does, and all of them still do.
func TestWallClock(t *testing.T) {
	seen := map[string]bool{}
	for _, p := range list(t) {
		for _, file := range p.GoFiles {
			tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, file), nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			name := p.name() + "/" + file
			ast.Inspect(tree, func(n ast.Node) bool {
				seen[name] = seen[name] || readsWallClock(n)
				return true
			})
			if seen[name] && wallClocks[name] == "" {
				t.Errorf("%s takes a number out of a time, which a step of the wall clock makes wrong: compare times with Sub, or give the reason here", name)
			}
		}
	}
	for name := range wallClocks {
		if !seen[name] {
			t.Errorf("%s no longer reads the wall clock", name)
		}
	}
}

func readsWallClock(n ast.Node) bool {
	selector, ok := n.(*ast.SelectorExpr)
	return ok && slices.Contains([]string{"Unix", "UnixMilli", "UnixMicro", "UnixNano", "NewNumericDate"}, selector.Sel.Name)
}

func TestWallClockIsSeen(t *testing.T) {
	for source, want := range map[string]bool{
		"time.Now().Unix()": true, "t.UnixMilli()": true, "jwt.NewNumericDate(t)": true, "t.Sub(u)": false, "time.Since(t)": false,
	} {
		expr, err := parser.ParseExpr(source)
		if err != nil {
			t.Fatal(err)
		}
		got := false
		ast.Inspect(expr, func(n ast.Node) bool {
			got = got || readsWallClock(n)
			return true
		})
		if got != want {
			t.Errorf("%s: %v", strings.TrimSpace(source), got)
		}
	}
}
