package state

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/member/auth"
)

// The check of a lease returns the first error that a check of each key returns, as released members do.
func TestPermitLeaseEqualsCheckOfEachKey(t *testing.T) {
	keys := []string{"a", "a\x00", "a\x00\x00", "ab", "b", "c", "k", "l", "m", "m\x00", "z"}
	outcomes := map[error]int{}
	for seed := range uint64(300) {
		f, random := newFixture(t), rand.New(rand.NewPCG(seed, 0))
		for id := range int64(3) {
			f.must(&LeaseGrantRequest{ID: id + 1, TTL: 60})
		}
		for _, key := range keys {
			f.must(put(key, "", random.Int64N(4)))
		}
		enableAuth(f)
		for i := range random.IntN(8) {
			role, at := fmt.Sprint("r", i), random.IntN(len(keys))
			ends := append([]string{"", "\x00"}, keys[at+1:]...)
			f.as("root", &auth.RoleAdd{Name: role})
			f.as("root", &auth.UserGrant{User: "bob", Role: role})
			f.as("root", grantTo(role, auth.Access(random.IntN(3)), keys[at], ends[random.IntN(len(ends))]))
		}
		v, now := f.View(), f.auth.Revision()
		for _, c := range []auth.Caller{{Name: "bob", Revision: now}, {Name: "bob", Revision: now - 1}, {Name: "eve", Revision: now}, {}} {
			for id := range int64(5) {
				access := []auth.Access{auth.Read, auth.Write}[random.IntN(2)]
				var want error
				for _, key := range v.LeaseKeys(id) {
					if want = v.Auth().Keys(c, access, key, nil); want != nil {
						break
					}
				}
				if got := v.PermitLease(c, access, id); got != want {
					t.Fatalf("seed %d: %+v with keys %q: got %v, want %v", seed, c, v.LeaseKeys(id), got, want)
				}
				outcomes[want]++
			}
		}
	}
	if len(outcomes) != 4 {
		t.Errorf("outcomes %v, want success and three errors", outcomes)
	}
}

// Allocations stand for the work of the check, because they don't depend on the machine's load.
func TestPermitLeaseCostIsIndependentOfKeyCount(t *testing.T) {
	allocations := func(keys int) float64 {
		f := newFixture(t)
		f.must(&LeaseGrantRequest{ID: 7, TTL: 60})
		for i := range keys {
			f.must(put(fmt.Sprint("k", i), "", 7))
			f.must(put(fmt.Sprint("x", i), "", 7))
		}
		enableAuth(f)
		f.as("root", grantTo("r", auth.Write, "x", "y"))
		v, bob := f.View(), auth.Caller{Name: "bob", Revision: f.auth.Revision()}
		return testing.AllocsPerRun(10, func() {
			if err := v.Permit(bob, put("k", "", 7)); err != nil {
				t.Fatal(err)
			}
		})
	}
	if few, many := allocations(2), allocations(2000); many > 2*few {
		t.Errorf("%v allocations with 4 keys, %v with 4,000", few, many)
	}
}
