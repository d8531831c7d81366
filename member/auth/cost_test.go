package auth

import (
	"fmt"
	"testing"
)

// A check by a user with many roles searches one list of spans, and allocates no more than with few roles.
func TestCostOfManyRoles(t *testing.T) {
	cost := func(roles int) float64 {
		changes := rooted(&UserAdd{Name: "app"})
		for i := range roles {
			role := fmt.Sprint("r", i)
			changes = append(changes, &RoleAdd{Name: role}, grant(role, ReadWrite, role+"/", role+"0"), &UserGrant{User: "app", Role: role})
		}
		v := build(t, append(changes, &Enable{})...).Share()
		if lists := len(v.grants(v.User("app"), Write)); lists != 1 {
			t.Errorf("a check searches %d lists for %d roles, want 1", lists, roles)
		}
		return testing.AllocsPerRun(10, func() {
			if err := v.Keys(Caller{Name: "app", Revision: v.Revision()}, Write, []byte("r7/key"), nil); err != nil {
				t.Fatal(err)
			}
		})
	}
	if a, b := cost(100), cost(1000); b > a {
		t.Errorf("a check makes %v allocations with N roles and %v with 10 N, want no more", a, b)
	}
}

func TestCostOfManyPermissions(t *testing.T) {
	cost := func(permissions int) float64 {
		table := build(t, &RoleAdd{Name: "r"})
		apply := func(c Change) {
			if err := table.Apply(c); err != nil {
				t.Fatal(err)
			}
		}
		for i := range permissions {
			apply(grant("r", Access(i%3), fmt.Sprint("key", i), ""))
		}
		return testing.AllocsPerRun(10, func() {
			apply(grant("r", ReadWrite, "key5/", "key50"))
			apply(&RoleRevoke{Role: "r", Key: []byte("key5/"), End: []byte("key50")})
		})
	}
	if a, b := cost(50), cost(500); b > a {
		t.Errorf("a grant and a revocation make %v allocations among N permissions and %v among 10 N, want no more", a, b)
	}
}

// Views share a user's merged grants, but each view answers from its own roles.
func TestMergedGrantsFollowRoles(t *testing.T) {
	changes := rooted(&UserAdd{Name: "app"}, &Enable{})
	for i := range fewRoles + 2 {
		role := fmt.Sprint("r", i)
		changes = append(changes, &RoleAdd{Name: role}, &UserGrant{User: "app", Role: role})
	}
	table := build(t, changes...)
	views, want := []*View{table.Share()}, []error{ErrDenied}
	for i, c := range []Change{
		grant("r1", Write, "k", ""), grant("r1", Read, "k", ""),
		grant("r1", Write, "k", ""), &RoleRevoke{Role: "r1", Key: []byte("k")},
		grant("r1", Write, "k", ""), &UserRevoke{User: "app", Role: "r1"},
		&UserGrant{User: "app", Role: "r1"}, &RoleDelete{Name: "r1"},
	} {
		if err := table.Apply(c); err != nil {
			t.Fatal(err)
		}
		views, want = append(views, table.Share()), append(want, []error{nil, ErrDenied}[i%2])
		for j, v := range views {
			if got := v.Keys(Caller{Name: "app", Revision: v.Revision()}, Write, []byte("k"), nil); got != want[j] {
				t.Fatalf("after change %d, view %d returns %v, want %v", i, j, got, want[j])
			}
		}
	}
}
