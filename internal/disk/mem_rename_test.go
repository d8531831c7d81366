package disk

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
)

// A file gets a name that is not synced, and then moves to another directory. Once that directory is synced, the
// earlier change can't take the file back.
func TestSyncedRenameOutlastsEarlierName(t *testing.T) {
	for _, synced := range [][]string{{"to"}, {"to", "from"}, {"from", "to"}} {
		m := NewMem()
		create := func(name string) error {
			f, err := m.Create(name)
			if err != nil {
				return err
			}
			return f.Close()
		}
		err := errors.Join(m.MkdirAll("from"), m.MkdirAll("to"), create("from/final"), m.SyncDir("from"),
			create("from/temporary"), m.Rename("from/temporary", "from/final"), m.Rename("from/final", "to/final"))
		for _, dir := range synced {
			err = errors.Join(err, m.SyncDir(dir))
		}
		if err != nil {
			t.Fatal(err)
		}
		for seed := range uint64(50) {
			after := m.Crash(rand.New(rand.NewPCG(seed, 0)), CrashOptions{})
			moved, _ := after.List("to")
			left, _ := after.List("from")
			if !slices.Equal(moved, []string{"final"}) || len(synced) == 2 && len(left) > 0 {
				t.Fatalf("syncs of %q, seed %d: to has %q, and from has %q", synced, seed, moved, left)
			}
		}
	}
}
