package clusterpin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// world has one character for each endpoint: a letter is a cluster ID, "-" is down, "?" rejects the question, "~" is
// silent, and "!" has cluster B, but fails the verification.
type world struct {
	mu        sync.Mutex
	state     string
	questions int
	log       []string
	delay     time.Duration // of each answer, beyond a millisecond
}

func (w *world) set(state string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state = state
}

func (w *world) at(address string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	i, _ := strconv.Atoi(address)
	return w.state[i : i+1]
}

func (w *world) ask(ctx context.Context, address string) (string, error) {
	w.mu.Lock()
	w.questions++
	w.mu.Unlock()
	if !ctxtime.Sleep(ctx, time.Millisecond+w.delay) {
		return "", errPending
	}
	switch id := w.at(address); id {
	case "-":
		return "", &net.OpError{Op: "dial"}
	case "?":
		return "", errRejected
	case "~":
		<-ctx.Done()
		return "", errPending
	case "!":
		return "B", nil
	default:
		return id, nil
	}
}

func (w *world) pin() *Pin {
	endpoints := strings.Split("01234"[:len(w.state)], "")
	verify := func(_ context.Context, address string) error {
		if w.at(address) == "!" {
			return errors.New("no certificate")
		}
		return nil
	}
	return &Pin{Endpoints: func() []string { return endpoints }, Ask: w.ask, Verify: verify, Report: func(m string) { w.log = append(w.log, m) }}
}

// used checks the last endpoint first, and returns "+" for each endpoint that passes and "x" for each other endpoint.
func used(t *testing.T, p *Pin) (result string) {
	for i := range slices.Backward(p.Endpoints()) {
		time.Sleep(idLifetime)
		if p.Check(t.Context(), strconv.Itoa(i)) == nil {
			result = "+" + result
		} else {
			result = "x" + result
		}
	}
	return result
}

func TestRule(t *testing.T) {
	for name, c := range map[string]struct {
		former, states, want string
		follows              bool
	}{
		"takeover":                 {states: "AAA AAB", want: "++x"},
		"takeover of a majority":   {states: "AAA ABB", want: "+xx"},
		"takeover in an outage":    {states: "AAA --B", want: "++x"},
		"half is no majority":      {states: "AAAA --BB", want: "++xx"},
		"restore":                  {states: "AAA --B BBB", want: "+++", follows: true},
		"restore of two":           {states: "AAA -BB", want: "+++", follows: true},
		"old member returns":       {states: "AAA ~BB ABB", want: "x++", follows: true},
		"member replaces stranger": {states: "AAA AAB AAA", want: "+++"},
		"stranger falls silent":    {states: "AAA AAB AA~", want: "++x"},
		"stranger at the start":    {states: "AAB", want: "++x"},
		"tie at the start":         {states: "A-B", want: "++x"},
		"restart after a recovery": {states: "--B", want: "+++"},
		"former ID is reported":    {former: "A", states: "ABB", want: "+xx"},
		"former ID is gone":        {former: "A", states: "--B", want: "+++"},
		"endpoints can't be asked": {states: "A?~", want: "+++"},
		"unverified sole endpoint": {states: "!", want: "x"},
		"unverified don't count":   {states: "A!!", want: "+xx"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				states := strings.Fields(c.states)
				w := &world{state: states[0]}
				p := w.pin()
				p.Former = c.former
				left := p.Left()
				got := ""
				for _, state := range states {
					w.set(state)
					got = used(t, p)
				}
				log := strings.Join(w.log, "\n")
				if got != c.want || (left.Err() != nil) != c.follows || strings.Contains(log, "following cluster B") != c.follows {
					t.Errorf("got %s, want %s; the connections end: %v\n%s", got, c.want, left.Err() != nil, log)
				}
				used(t, p)
				if strings.Join(w.log, "\n") != log || strings.Contains(got, "x") && !strings.Contains(log, "not using") {
					t.Errorf("each excluded endpoint must be logged once: %q", w.log)
				}
			})
		})
	}
}

func TestSoleEndpointIsFollowedAndLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{state: "A"}
		p := w.pin()
		for state := range strings.FieldsSeq("A ~ A - B B") {
			w.set(state)
			began := time.Now()
			if err := p.Check(t.Context(), "0"); err != nil || time.Since(began) > 0 {
				t.Errorf("in the state %s: %v after %v", state, err, time.Since(began))
			}
			time.Sleep(2 * handshakePatience)
		}
		synctest.Wait()
		if len(w.log) != 1 || !strings.Contains(w.log[0], "following cluster B") {
			t.Errorf("the log is %q, want one line for the change", w.log)
		}
	})
}

func TestQuestionsAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{state: "AA?"}
		p := w.pin()
		used(t, p)
		time.Sleep(time.Second)
		w.questions = 0
		var clients sync.WaitGroup
		for i := range 100 {
			clients.Go(func() { _ = p.Check(t.Context(), strconv.Itoa(1+i%2)) })
		}
		clients.Wait()
		if w.questions != 1 {
			t.Errorf("%d questions for a burst of connections", w.questions)
		}
		for range 50 {
			time.Sleep(time.Millisecond)
			_ = p.Check(t.Context(), "1")
		}
		if w.questions != 1 {
			t.Errorf("%d questions for a series of short connections", w.questions)
		}
	})
}

func TestSilentEndpointDoesNotDelayTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		err := (&world{state: "~AA"}).pin().Check(t.Context(), "1")
		if err != nil || time.Since(began) > 10*time.Millisecond {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestHandshake(t *testing.T) {
	for name, c := range map[string]struct {
		state          string
		delay, timeout time.Duration
		refused        bool
	}{
		"slow link":                         {state: "AAA", delay: 2 * askTimeout, timeout: 20 * time.Second},
		"short timeout and silent endpoint": {state: "A~", timeout: firstSurveyTimeout / 2},
		"stranger":                          {state: "BAA", timeout: time.Second, refused: true},
		"no answer":                         {state: "~AA", timeout: time.Minute, refused: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			raw, _ := net.Pipe()
			pin := (&world{state: c.state, delay: c.delay}).pin()
			_, _, err := pin.Credentials(insecure.NewCredentials()).ClientHandshake(ctx, "0", raw)
			if (err != nil) != c.refused {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestAsk(t *testing.T) {
	for name, c := range map[string]struct {
		path, body, want string
		err              error
	}{
		"Holdfast":          {path: "/conditions", body: `{"name":"n1","cluster_id":"ff","serving":true}`, want: "ff"},
		"starting":          {path: "/conditions", body: `{"name":"n1","cluster_id":"ff"}`, err: errPending},
		"etcd":              {path: "/v3/maintenance/status", body: `{"header":{"cluster_id":"255"}}`, want: "ff"},
		"etcd with a login": {path: "/v3/maintenance/status", body: `{"code":3}`, err: errRejected},
	} {
		pages := http.NewServeMux()
		pages.HandleFunc(c.path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, c.body) })
		member := httptest.NewServer(pages)
		if got, err := Ask(t.Context(), Address(member.URL), nil); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		member.Close()
	}
}
