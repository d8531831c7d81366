package disk

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// NFS grants an exclusive lock only to a writable descriptor. Every lock must still exclude a member.
func TestOnlyReadOnlyDescriptorsShareALock(t *testing.T) {
	const reader = "tool that may not write"
	lockers := map[string]func(string) (io.Closer, error){
		"member": OS{}.Lock,
		"tool":   ReadOnly{}.Lock,
		reader: func(name string) (io.Closer, error) {
			f, err := os.Open(name)
			if err != nil {
				return nil, err
			}
			return lock(f)
		},
	}
	name := filepath.Join(t.TempDir(), "LOCK")
	if err := os.WriteFile(name, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for first := range lockers {
		held, err := lockers[first](name)
		if err != nil {
			t.Fatal(err)
		}
		for second := range lockers {
			want := ErrLocked
			if first == reader && second == reader {
				want = nil
			}
			other, err := lockers[second](name)
			if !errors.Is(err, want) {
				t.Errorf("%s after %s: got %v, want %v", second, first, err, want)
			}
			if err == nil {
				other.Close()
			}
		}
		held.Close()
	}
}
