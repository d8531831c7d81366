package changeset

import (
	"errors"
	"maps"
	"testing"
)

func TestMoveLosesNoConcurrentWrite(t *testing.T) {
	f := start(t)
	for written, want := range map[string]map[string]string{
		"old": {"old": "theirs"},
		"new": {"old": "first", "new": "theirs"},
	} {
		f.del("new")
		f.put("old", "first")
		move, _, err := f.planCopy(t.Context(), Copy{From: "old", To: "new", Move: true, Overwrite: true})
		if err != nil {
			t.Fatal(err)
		}
		f.put(written, "theirs")
		err = f.commit(t.Context(), move, &Result{})
		if got := f.values("", 0); !errors.As(err, new(*ConflictError)) || !maps.Equal(got, want) {
			t.Errorf("after a write of %s: got %v and %v, want a conflict and %v", written, err, got, want)
		}
	}
}
