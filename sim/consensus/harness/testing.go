package harness

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/sim/consensus"
)

// TB is the part of [testing.TB] that this package uses.
type TB interface {
	Helper()
	Logf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// Test is [Check] for go test. After a failure, it saves the shortest scenario in the directory testdata, where
// [TestScenario] and the holdfast command can replay it. Test adds tracebacklabels=1 to GODEBUG, so that the report
// of a stack overflow names the seed.
func Test(t TB, p consensus.Protocol, s Search) {
	t.Helper()
	showSeedsInCrashes()
	switch report, err := Check(context.Background(), p, s); {
	case err != nil:
		t.Fatalf("%v", err)
	case report.Failure == nil:
		t.Logf("%v", report)
	case report.Scenario == "":
		t.Fatalf("%v", report)
	default:
		t.Fatalf("%v\n\n%s", report, save(report))
	}
}

// TestExhaustive is [Exhaust] for go test. It fails unless the search is complete, and saves a counterexample as
// [Test] does. [Space.Sources] defaults to the directory of the function p.New, unless that function is in a test.
func TestExhaustive(t TB, p consensus.Protocol, s Space) {
	t.Helper()
	s.Sources = cmp.Or(s.Sources, sourcesOf(p))
	switch v, err := Exhaust(context.Background(), p, s); {
	case err != nil:
		t.Fatalf("%v", err)
	case v.Complete:
		t.Logf("%v", v)
	case v.Failure == nil:
		t.Fatalf("%v", v)
	default:
		t.Fatalf("%v\n\n%s", v, save(Report{Failure: v.Failure, Scenario: v.Scenario}))
	}
}

// sourcesOf returns the directory of a protocol's constructor, or "".
func sourcesOf(p consensus.Protocol) string {
	f := runtime.FuncForPC(reflect.ValueOf(p.New).Pointer())
	if f == nil {
		return ""
	}
	file, _ := f.FileLine(f.Entry())
	if !filepath.IsAbs(file) { // with -trimpath, only the package under test can be found
		file = filepath.Base(file)
	}
	if _, err := os.Stat(file); err != nil || strings.HasSuffix(file, "_test.go") {
		return ""
	}
	return filepath.Dir(file)
}

// showSeedsInCrashes makes the runtime print goroutine labels. A setting that GODEBUG already has takes precedence.
var showSeedsInCrashes = sync.OnceFunc(func() {
	_ = os.Setenv("GODEBUG", "tracebacklabels=1,"+os.Getenv("GODEBUG")) // the name and the value are valid
})

// save writes the report's scenario, and returns instructions. The name depends on the content, so that a new failure
// doesn't overwrite an earlier one.
func save(r Report) string {
	name := fmt.Sprintf("testdata/%s-%08x.txt", strings.ReplaceAll(r.Failure.Check, " ", "-"), crc32.ChecksumIEEE([]byte(r.Scenario)))
	if err := cmp.Or(os.MkdirAll("testdata", 0o777), os.WriteFile(name, []byte(r.Scenario), 0o666)); err != nil {
		return fmt.Sprintf("The scenario was not saved (%v); copy it from above.", err)
	}
	return fmt.Sprintf("To see the failure, run in the package's directory:\n  holdfast explore --protocol . %s\n  holdfast sim --protocol . --scenario %[1]s --trace trace.txt", name)
}

// TestScenario runs one scenario file with its own seed, and with the first value of each parameter.
func TestScenario(t TB, p consensus.Protocol, path string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v", err)
		return
	}
	s, err := ParseScenario(string(text), nil, p)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
		return
	}
	if r := Run(p, Options{Scenario: s, Twice: true}); r.Failure != nil {
		t.Fatalf("%s: %v", path, Report{Protocol: nameOf(p), Seed: r.Seed, Failure: r.Failure, Recent: r.Recent})
	}
}
