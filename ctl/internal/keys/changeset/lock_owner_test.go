package changeset

import "testing"

func FuzzLockOwner(f *testing.F) {
	f.Add([]byte(`holdfast-lock {"host":"a","pid":7,"started":"2026-01-02T03:04:05Z"}`))
	f.Add([]byte(`holdfast-lock {"host":"\u001b[2J\n\u202e","pid":7,"held_until":"2026-01-02T03:04:05+01:00"}`))
	f.Add([]byte(`holdfast-lock null`))
	f.Fuzz(func(t *testing.T, value []byte) {
		if owner := LockOwnerOf(value); owner != nil && !Printable(owner.String()) {
			t.Errorf("%q is shown as %q, want only printable characters", value, owner)
		}
	})
}
