package disk

import (
	"errors"
	"slices"
	"testing"
)

// TestSyncDirWaits: a directory sync takes effect after its wait, unless the wait fails,
// and doesn't cover a name that was created during the wait.
func TestSyncDirWaits(t *testing.T) {
	for result, want := range map[error][]string{nil: {"during"}, ErrStopped: {"before", "during"}} {
		m := NewMem()
		create := func(name string) {
			if _, err := m.Create(name); err != nil {
				t.Fatal(err)
			}
		}
		create("before")
		m.SetInjector(func(op Op) Fault {
			if op.Kind != OpSyncDir {
				return Fault{}
			}
			return Fault{Wait: func() error { create("during"); return result }}
		})
		if err := m.SyncDir("."); !errors.Is(err, result) || !slices.Equal(m.Volatile(), want) {
			t.Errorf("error %v, volatile %q; want %v, %q", err, m.Volatile(), result, want)
		}
	}
}
