package testdisk

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
)

// TestProfileReplacesTheRealSync runs on a base whose syncs take a minute.
func TestProfileReplacesTheRealSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms, limited = time.Millisecond, "profile=latency 4KiB p50 5ms; bandwidth 1MiB/s"
		control := filepath.Join(t.TempDir(), "control")
		fs, err := Parse("control="+control, NewFaulty(disk.OS{}, Condition{SyncDelay: time.Minute}, ""))
		if err != nil {
			t.Fatal(err)
		}
		file, err := fs.Create(control + ".data")
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		for _, step := range []struct {
			condition string
			bytes     int
			want      time.Duration
		}{
			{limited, 1 << 20, 950 * ms},              // a new disk admits the I/O of 50 ms at once
			{limited, 1 << 20, 1000*ms - checkEvery},  // an unchanged profile keeps its balance
			{limited + " # again", 1 << 20, 950 * ms}, // a different text resets the balance
			{limited + " # again", 1, 5 * ms},
			{"healthy", 1, time.Minute},
		} {
			controlErr := os.WriteFile(control, []byte(step.condition), 0o600)
			time.Sleep(checkEvery)
			began := time.Now()
			_, err := file.WriteAt(make([]byte, step.bytes), 0)
			if err := errors.Join(controlErr, err, file.SyncData()); err != nil || time.Since(began) != step.want {
				t.Errorf("%+v: took %v (%v)", step, time.Since(began), err)
			}
		}
	})
}

func TestModelledSyncIsInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	m := NewModelled(ctx, disk.OS{})
	m.Use(&diskmodel.Profile{Latencies: []diskmodel.Latency{{Bytes: 1, Quantiles: []diskmodel.Quantile{{Time: time.Hour}}}}})
	go cancel()
	if err := m.SyncDir(t.TempDir()); !errors.Is(err, context.Canceled) {
		t.Errorf("error: %v", err)
	}
}
