package activity

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

// observe runs Top for a second of synctest's time, during which load runs.
func observe(t *testing.T, r *Registry, by string, load func()) *diagnosis.Top {
	loaded := make(chan struct{})
	time.AfterFunc(time.Millisecond, func() { load(); close(loaded) })
	top, err := r.Top(t.Context(), &diagnosis.TopRequest{Interval: time.Second, By: by, Limit: diagnosis.RowsMax}, func() int64 { return 1 })
	<-loaded
	if err != nil {
		t.Fatal(err)
	}
	return top
}

// Connections of many hosts open and close, and requests also end after their connection.
func TestEveryRequestCountsOnceInFixedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 4000
		r, random, conns := NewRegistry(), rand.New(rand.NewPCG(1, 2)), make([]*Conn, 50)
		load := func() {
			for range requests {
				i := random.IntN(len(conns))
				if conns[i] == nil {
					conns[i] = new(Conn)
				}
				a := conns[i].Account(r, fmt.Sprint(random.IntN(2*usersMax)), func() diagnosis.Identity { return diagnosis.Identity{Host: fmt.Sprint(i)} })
				if i > 0 && random.IntN(10) == 0 {
					conns[i].Close()
					conns[i] = nil
				}
				a.Add("Put", &diagnosis.Counts{Requests: 1})
			}
		}
		load()
		var sum diagnosis.Client
		for _, c := range observe(t, r, "user", load).Clients {
			sum.Add(&c)
		}
		if sum.PerSecond.Requests != requests || sum.Total.Requests != 2*requests {
			t.Errorf("%v requests in the interval and %v in all, want %d and twice that", sum.PerSecond.Requests, sum.Total.Requests, requests)
		}
		if len(r.closed) != closedMax || len(conns[0].accounts) != usersMax+1 {
			t.Errorf("%d closed accounts, and %d accounts on one connection", len(r.closed), len(conns[0].accounts))
		}
	})
}

func TestBusiestKeysAmongManyOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rounds = 100_000
		r, get := NewRegistry(), &diagnosis.BusyKey{Method: "Range", Requests: 1}
		keys := observe(t, r, "client", func() {
			for i := range rounds {
				for _, key := range []string{"/app/flags/hot", fmt.Sprint("/jobs/", i, "/state"), fmt.Sprint("/jobs/", i, "/owner"), fmt.Sprint(i)} {
					r.AddKey([]byte(key), get)
				}
			}
			table := &(*r.observers.Load())[0].keys
			table.mu.Lock()
			defer table.mu.Unlock()
			if rows := len(table.rows); rows > keysMax {
				t.Errorf("%d rows", rows)
			}
		}).Keys
		for i, want := range []string{"/jobs/", "/app/flags/hot"} { // the tolerance is eight standard deviations
			if keys[i].Text != want || math.Abs(keys[i].Requests/float64((2-i)*rounds)-1) > 0.2 {
				t.Errorf("row %d is %+v, want %s", i, keys[i], want)
			}
		}
	})
}

func TestObserversAreBoundedAndLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		r, q, revision := NewRegistry(), &diagnosis.TopRequest{Interval: time.Hour}, func() int64 { return 1 }
		for range observersMax {
			go r.Top(ctx, q, revision)
		}
		synctest.Wait()
		if _, err := r.Top(ctx, q, revision); !errors.Is(err, ErrObservers) {
			t.Error(err)
		}
		cancel()
		synctest.Wait()
		if r.Observed() {
			t.Error("keys are still counted")
		}
	})
}

func TestFloodHidesNoOtherRequest(t *testing.T) {
	var r Recent
	r.Add(diagnosis.Request{Client: diagnosis.Identity{User: "modest"}})
	for port := range 1000 {
		r.Add(diagnosis.Request{Client: diagnosis.Identity{User: "busy"}, Error: fmt.Sprint(port, " bytes")})
		r.Add(diagnosis.Request{Client: diagnosis.Identity{User: "busy", Port: fmt.Sprint(port)}})
	}
	if got := r.list(10); got[len(got)-1].Client.User != "modest" || got[0].Count != 1000 {
		t.Errorf("%+v", got)
	}
}
