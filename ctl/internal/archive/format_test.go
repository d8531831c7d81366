package archive

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// The directory has a base, a segment and a journal that a real follower wrote. Never regenerate it: every later
// release must read it. The HashKV is from etcdctl, against the followed member.
func TestReadsVersion1(t *testing.T) {
	a := must(Open(disk.ReadOnly{}, "testdata/version1"))
	must(a.Verify())
	r := must(a.Restore(Target{}))
	hash, _, _, err := r.View.KV.HashKV(0)
	if err != nil || hash != 624594887 || r.Revision != 4 || r.View.LeaseCount() != 1 || !r.View.Auth().Enabled() {
		t.Errorf("%v: HashKV %d, %v", r.Point, hash, err)
	}
	if got := r.Time.Latest.String(); got != "2026-12-27T09:10:18.740Z" {
		t.Errorf("the last change is at %s", got)
	}
}
