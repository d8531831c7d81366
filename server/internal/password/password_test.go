package password

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/server/internal/budget"
)

// Package api tests the results and durations of whole logins.

func TestInvalidCostMeansDefault(t *testing.T) {
	for _, cost := range []int{0, 3, 32, 99} {
		if p := New(Config{Cost: cost}); p.cost != bcrypt.DefaultCost {
			t.Errorf("cost %d gives %d", cost, p.cost)
		}
	}
}

func TestLoginPassesAnotherConnectionsQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := New(Config{Cost: bcrypt.MinCost}), time.Now()
		logIn := func(conn *budget.Conn) {
			done, _ := p.takeSlot(peer.NewContext(t.Context(), &peer.Peer{LocalAddr: &budget.Addr{Conn: conn}}))
			time.Sleep(time.Second)
			done()
		}
		var flood sync.WaitGroup
		busy := &budget.Conn{}
		for range 20 * cap(p.slots) {
			flood.Go(func() { logIn(busy) })
		}
		synctest.Wait()
		logIn(&budget.Conn{})
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("a login of a second took %v beside the busy connection", took)
		}
		flood.Wait()
		if took := time.Since(began); took > 21*time.Second {
			t.Errorf("the busy connection took %v, so it didn't use all slots", took)
		}
	})
}

func TestCacheIsBounded(t *testing.T) {
	c := newCache()
	for i := range cachedPasswordsMax + 10 {
		c.add(&auth.User{Name: fmt.Sprint(i)}, "pw")
	}
	if len(c.byUser) != cachedPasswordsMax {
		t.Errorf("%d passwords are cached", len(c.byUser))
	}
}

func TestCacheForgetsChangedAndDeletedUsers(t *testing.T) {
	hash, err := bcrypt.GenerateFromPassword([]byte("pw"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	for _, change := range []auth.Change{&auth.UserDelete{Name: "bob"}, &auth.UserPassword{Name: "bob", Hash: hash}} {
		p, users := New(Config{Cost: bcrypt.MinCost}), auth.NewTable()
		cachedAfter := func(change auth.Change, password string) int {
			if err := users.Apply(change); err != nil {
				t.Fatal(err)
			}
			if _, err := p.Compare(t.Context(), users.Share(), "bob", password); err != nil {
				t.Fatal(err)
			}
			return len(p.verified.byUser)
		}
		if n := cachedAfter(&auth.UserAdd{Name: "bob", Hash: hash}, "pw"); n != 1 {
			t.Errorf("%d passwords are cached after a login, want 1", n)
		}
		if n := cachedAfter(change, "wrong"); n != 0 {
			t.Errorf("%d passwords remain cached after %T", n, change)
		}
	}
}
