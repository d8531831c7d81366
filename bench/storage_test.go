package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

func TestBenchStorageRefuses(t *testing.T) {
	for args, want := range map[string]string{
		"--data-mib 0": "1 or more", "--rate 0": "1 or more", "--wal-mib 4,-1": "--wal-mib", "--batch 0": "1 to 128", "--value-size -32": "negative",
		"--value-size 100000": "1 MiB", "--data-mib 2048": "--quota-mib", "--data-mib 1000 --value-size 1": "--quota-mib",
		"--hot-keys 8": "--hot-keys", "--data-mib 1": "--hot-keys", "-o xml": "--output",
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
	if want := "[{holdfast [{16 5 } {64 2 } {256 NaN }]} {etcd (default) [{16 3 } {256 3 }]}]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
