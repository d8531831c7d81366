package bench

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/bench/internal/mvccbench"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// TestMain lets the test binary act as the worker that `bench mvcc` starts.
func TestMain(m *testing.M) {
	if !slices.Equal(os.Args, mvccWorker(os.Args[0])) {
		os.Exit(m.Run())
	}
	root := NewCommand()
	root.SetArgs(os.Args[2:])
	if root.Execute() != nil {
		os.Exit(1)
	}
}

func TestBenchMVCC(t *testing.T) {
	temporary, reports := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temporary)
	var out, words bytes.Buffer
	root := NewCommand()
	root.SetArgs([]string{"mvcc", "--keys", "2000", "--reads", "100", "--rounds", "2", "--cases", "compact,get",
		"--binary", os.Args[0], "-o", "json", "--report", reports})
	root.SetOut(&out)
	root.SetErr(&words)
	err := root.Execute()
	var report struct {
		Results []struct{ Rounds, Steps int }
		Verdict mvccbench.Verdict
	}
	if problem := json.Unmarshal(out.Bytes(), &report); err != nil || problem != nil || len(report.Results) != 4 || len(report.Verdict.Figures) != 4 {
		t.Fatalf("%v, %v\n%s%s", err, problem, &words, &out)
	}
	if get := report.Results[0]; get.Rounds != 2 || get.Steps != 200 {
		t.Errorf("get: %+v", get)
	}
	size := report.Verdict.Figures[3]
	other := size.Values[report.Verdict.Stores[1]]
	if size.Name != "bytes per key after compact" || other.Median < 143 || other.ToBaseline == nil || !strings.Contains(words.String(), size.Name) {
		t.Errorf("%+v\n%s", size, &words)
	}
	if page, err := os.ReadFile(filepath.Join(reports, "mvcc.html")); err != nil || !strings.Contains(string(page), "CPU time per operation") {
		t.Errorf("the report: %v", err)
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestBenchMVCCRefusesBadInput(t *testing.T) {
	for args, want := range map[string]string{
		"--keys 0":                      "--keys must be from 1",
		"--key-size 7":                  "--key-size must be from 8",
		"--skew NaN":                    "--skew must be from 0 to 4",
		"--order backwards":             "--order must be random or sorted",
		"--keys 1000000 --history 9999": "lower --keys or --history",
		"--cases get,putt":              `unknown case "putt"`,
		"--rounds 0":                    "--rounds must be 1 or more",
		"--rivals=bolt":                 `unknown store "bolt"`,
		"--rivals etcd":                 "--rivals=NAMES",
		"--binary ./missing":            "--binary cannot be run",
		"--cpu-profile ./missing":       "is not a directory",
		"-o xml":                        "--output must be one of",
	} {
		err := execute(strings.Fields("mvcc " + args))
		if err == nil || cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}
