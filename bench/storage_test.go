package bench

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

func TestBenchStorageRefuses(t *testing.T) {
	for args, want := range map[string]string{
		"--data-mib 0": "1 or more", "--rate 0": "1 or more", "--wal-mib 4,-1": "--wal-mib", "--batch 0": "1 to 128", "--value-size -32": "negative",
		"--value-size 100000": "1 MiB", "--data-mib 2048": "--quota-mib", "--data-mib 1000 --value-size 1": "--quota-mib",
		"--hot-keys 8": "--hot-keys", "--data-mib 1 --hot-keys 256": "--hot-keys", "-o xml": "--output",
		"--data-mib 1 --value-size 65536": "lower --batch", "--data-mib 1 -o xml": "--output", // the default of --hot-keys shrinks
	} {
		err := execute(append([]string{"storage"}, strings.Fields(args)...))
		if err == nil || cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", args, err, want)
		}
	}
}

func TestStoragePlots(t *testing.T) {
	cases := []storageCase{{server: "etcd"}, {server: "holdfast", interval: 16}, {server: "holdfast", interval: 64}, {server: "holdfast", interval: 256}}
	var results []harness.Result
	for _, amplification := range []float64{3, 5, 2} { // the last case was interrupted
		r, h := harness.NewResult(&harness.Case{}), harness.NewHistogram()
		harness.Record(h, time.Millisecond)
		r.AddRound(h, 1, harness.Metric{Unit: "written/put", Value: amplification})
		results = append(results, r)
	}
	results = append(results, harness.NewResult(&harness.Case{}))
	got := fmt.Sprint(storagePlots(cases, results)[0].(*page.Lines).Series)
	if want := "[{holdfast [{16 5 0 0 } {64 2 0 0 } {256 NaN 0 0 }]} {etcd (default) [{16 3 0 0 } {256 3 0 0 }]}]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestStorageMarksOverload(t *testing.T) {
	for _, c := range []struct {
		walMiB, requests int64
		intervalMiB      float64
		marks            int
	}{{4, 100, 4, 0}, {4, 80, 4, 1}, {1, 100, 4, 1}, {0, 100, 256, 0}, {0, 80, 256, 1}} {
		b := &benchStorage{rate: 1600, churn: local.Churn{Batch: 16}}
		cases := []storageCase{{server: "holdfast", interval: c.walMiB}}
		report := &harness.Report{Results: []harness.Result{harness.NewResult(&harness.Case{Params: cases[0].params()})}}
		outcome := &load.Outcome{Latency: harness.NewHistogram(), Sent: c.requests, Took: time.Second}
		harness.Record(outcome.Latency, time.Millisecond)
		b.addRound(cases[0], local.StorageCost{Amplification: 2, Interval: c.intervalMiB * (1 << 20), Load: outcome}, &report.Results[0])
		for _, format := range harness.Formats {
			var out strings.Builder
			if err := report.Write(&out, format); err != nil || strings.Count(out.String(), "overloaded") != c.marks {
				t.Errorf("%+v as %s: %v\n%s", c, format, err, &out)
			}
		}
		for i, plot := range storagePlots(cases, report.Results) {
			name, err := (&page.Page{Parts: []page.Part{plot}}).Save(t.TempDir(), "plot")
			if err != nil {
				t.Fatal(err)
			}
			if html, err := os.ReadFile(name); err != nil || strings.Contains(string(html), "overloaded") != (c.marks > 0) {
				t.Errorf("%+v: plot %d is marked wrongly (%v)", c, i, err)
			}
		}
	}
}
