package bench

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// execute runs `holdfast bench` with these arguments.
func execute(args []string) error {
	cmd := NewCommand()
	cmd.SetArgs(args)
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	return cmd.Execute()
}

// TestBenchFsync measures the disk of the temporary directory for a moment. Whether that is fit is not this test's affair.
func TestBenchFsync(t *testing.T) {
	dir, reports := t.TempDir(), t.TempDir()
	var out, progress bytes.Buffer
	root := NewCommand()
	root.SilenceUsage = true
	root.SetArgs([]string{"fsync", "--rounds", "1", "--slice", "1ms", "-o", "json", "--report", reports, dir})
	root.SetOut(&out)
	root.SetErr(&progress)
	err := root.Execute()
	var report struct {
		Results []struct{ Steps int }
		Verdict struct{ Fit bool }
	}
	if problem := json.Unmarshal(out.Bytes(), &report); problem != nil || len(report.Results) < 5 || report.Results[0].Steps == 0 {
		t.Fatalf("%v, %v\n%s", err, problem, out.String())
	}
	if report.Verdict.Fit != (err == nil) || (err != nil && cli.ExitCode(err) != cli.ExitNo) {
		t.Errorf("fit: %v, but the command ends with %v", report.Verdict.Fit, err)
	}
	if text := progress.String(); !strings.Contains(text, "in 1 round takes about") || !strings.Contains(text, "FIT for a leader") {
		t.Errorf("%s", text)
	}
	if page, err := os.ReadFile(filepath.Join(reports, "fsync.html")); err != nil || !strings.Contains(string(page), "</html>") {
		t.Errorf("the report: %v", err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestBenchWAL(t *testing.T) {
	dir := t.TempDir()
	var out bytes.Buffer
	root := NewCommand()
	root.SilenceUsage = true
	root.SetArgs([]string{"wal", "--rounds", "1", "--slice", "1ms", "-o", "json", dir})
	root.SetOut(&out)
	root.SetErr(&bytes.Buffer{})
	err := root.Execute()
	var report struct {
		Results []struct {
			Params map[string]string
			Steps  int
		}
	}
	if problem := json.Unmarshal(out.Bytes(), &report); err != nil || problem != nil || len(report.Results) < 9 || report.Results[0].Steps == 0 || report.Results[0].Params["sync"] != "group" {
		t.Fatalf("%v, %v\n%s", err, problem, out.String())
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestBenchReplication(t *testing.T) {
	dir := t.TempDir()
	var out bytes.Buffer
	root := NewCommand()
	root.SilenceUsage = true
	root.SetArgs([]string{"replication", "--rounds", "1", "--slice", "1ms", "-o", "csv", dir})
	root.SetOut(&out)
	root.SetErr(&bytes.Buffer{})
	if err := root.Execute(); err != nil || !strings.Contains(out.String(), ",acknowledged,") || !strings.Contains(out.String(), "cpu-µs/op") {
		t.Fatalf("%v\n%s", err, out.String())
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

// TestWithoutRivals: outside of a checkout, where they can't be built, Holdfast alone is measured, and the command says so.
func TestWithoutRivals(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, what := range []string{"wal", "replication"} {
		var out, progress bytes.Buffer
		root := NewCommand()
		root.SilenceUsage = true
		root.SetArgs([]string{what, "--rivals", "--rounds", "1", "--slice", "1ms"})
		root.SetOut(&out)
		root.SetErr(&progress)
		if err := root.Execute(); err != nil || !strings.Contains(progress.String(), "measuring only Holdfast: cannot build the other libraries: run") {
			t.Errorf("%s: %v\n%s", what, err, progress.String())
		}
		if !strings.Contains(out.String(), "holdfast") || strings.Contains(out.String(), "etcd") {
			t.Errorf("%s", out.String())
		}
	}
}

func TestBenchFsyncRefuses(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]int{
		"/does/not/exist": cli.ExitDisk, file: cli.ExitDisk, "-o xml": cli.ExitUsage, "--rounds 0": cli.ExitUsage, "--slice 0s": cli.ExitUsage, "a b": cli.ExitUsage,
		"--report " + file: cli.ExitUsage, "--svg": cli.ExitUsage,
	} {
		if err := execute(append([]string{"fsync"}, strings.Fields(args)...)); err == nil || cli.ExitCode(err) != want {
			t.Errorf("%q: %v, want code %d", args, err, want)
		}
	}
}
