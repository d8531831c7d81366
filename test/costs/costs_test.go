package costs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// counted lists the packages whose basic blocks count: those whose work can depend on the stored data.
const counted = "github.com/google/btree,./measure,../../mvcc,../../member/auth,../../member/internal/admission,../../member/internal/expiry,../../member/internal/snapshotpolicy,../../member/internal/sorted,../../member/replica,../../member/state"

// A cost that doesn't depend on a size grows by at most flatMax at ten times that size, which allows for a logarithm.
// Any other cost grows by at most linearMax.
const flatMax, linearMax = 2, 20

// measurement is a line of the program's output. Each array has the cost at N and at 10 N.
type measurement struct {
	Row, Case, Size string
	Blocks, Bytes   [2]uint64
}

// row has the two cells that name the sizes with which an operation's CPU time and allocations grow.
type row struct{ cpu, allocations string }

func readTable(t *testing.T) map[string]row {
	page, err := os.ReadFile("../../docs/reference/storage.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| allocations grow with |\n|---|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := map[string]row{}
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		rows[strings.TrimSpace(cells[1])] = row{cells[3], cells[4]}
	}
	return rows
}

func measure(t *testing.T) (all []measurement) {
	dir := t.TempDir()
	program := filepath.Join(dir, "measure.exe")
	build := exec.Command("go", "build", "-covermode=atomic", "-coverpkg="+counted, "-o", program, "./measure")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	run := exec.Command(program)
	run.Env, run.Stderr = append(os.Environ(), "GOCOVERDIR="+dir), os.Stderr
	out, err := run.Output()
	if err != nil {
		t.Fatal(err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var m measurement
		if err := decoder.Decode(&m); err != nil {
			t.Fatal(err)
		}
		all = append(all, m)
	}
	return all
}

// finding is the case of a row whose cost grows fastest with one size.
type finding struct {
	growth float64
	limit  int
	text   string
}

func TestTableOfCosts(t *testing.T) {
	rows, measured, worst := readTable(t), map[string]bool{}, map[string]finding{}
	for _, m := range measure(t) {
		claims, listed := rows[m.Row]
		measured[m.Row] = true
		if !listed {
			t.Fatalf("the table has no row %q", m.Row)
		}
		note := func(unit string, cost [2]uint64, cell string) {
			f := finding{float64(cost[1]) / float64(max(cost[0], 1)), flatMax, fmt.Sprintf("%d, then %d for %s", cost[0], cost[1], m.Case)}
			if strings.Contains(cell, "*"+m.Size+"*") {
				f.limit = linearMax
			}
			if key := fmt.Sprintf("%s: %s by %s", m.Row, unit, m.Size); f.growth > worst[key].growth {
				worst[key] = f
			}
		}
		note("blocks", m.Blocks, claims.cpu)
		note("bytes", m.Bytes, claims.allocations)
	}
	for key, f := range worst {
		switch {
		case f.growth > float64(f.limit):
			t.Errorf("%s grow %.1f times, want at most %d: %s", key, f.growth, f.limit, f.text)
		case f.limit == linearMax:
			t.Logf("%s grow %.1f times: %s", key, f.growth, f.text)
		}
	}
	for name := range rows {
		if !measured[name] {
			t.Errorf("no case measures the row %q", name)
		}
	}
}
