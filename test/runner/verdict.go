package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// The states of a member. Only the first is service.
const (
	Serves    = "serves"
	Exits     = "exits"
	NoWrite   = "accepts no write"
	NoRead    = "serves no read"
	NoVote    = "doesn't vote"
	LacksKeys = "lacks acknowledged keys"
	NotUndone = "has keys that the rollback should remove"
)

// MemberState is the verdict on one member.
type MemberState struct {
	Name    string `json:"name"`
	State   string `json:"state"`
	Missing int    `json:"missing,omitempty"` // keys that are absent or have another value
	Error   string `json:"error,omitempty"`   // of the failed request
	Log     string `json:"log,omitempty"`     // the last warning or error of a member that doesn't serve
	id      uint64 // 0 if no read succeeded
}

func (s MemberState) failed(state string, err error) MemberState {
	s.State, s.Error = state, err.Error()
	return s
}

func (s MemberState) WrongData() bool { return s.State == LacksKeys || s.State == NotUndone }

// HoldTime separates the two checks of a verdict, to detect a member that serves only until its peers dial it.
const HoldTime = 2 * time.Second

// Verdict waits until all expected members serve, and then checks them again. The second check requires the keys that
// the first one wrote, which detects members that serve different histories.
func (t *Trial) Verdict() []MemberState {
	states := t.poll(t.Expected(), t.probeWrite)
	if Failure(states...) == nil {
		t.Pause(HoldTime)
		states = t.poll(t.Expected(), t.probeWrite)
	}
	return states
}

// Settle waits until these members serve reads, and returns their last states. It writes nothing.
func (t *Trial) Settle(ns ...int) []MemberState { return t.poll(ns, t.ProbeRead) }

// Await is Settle as a step, which fails unless all these members serve.
func (t *Trial) Await(ns ...int) {
	for _, s := range t.Settle(ns...) {
		t.Must("wait for "+s.Name, Failure(s))
	}
}

// Failure describes the first member that doesn't serve. It returns nil if all serve.
func Failure(states ...MemberState) error {
	for _, s := range states {
		if s.State != Serves {
			return errors.New(strings.TrimSuffix(s.Name+" "+s.State+": "+s.Error, ": "))
		}
	}
	return nil
}

// poll probes members until all serve, one has wrong data, the others exit persistently, or patience runs out.
func (t *Trial) poll(ns []int, probe func([]int) []MemberState) []MemberState {
	for deadline := time.Now().Add(t.Patience); ; t.Pause(retryInterval) {
		t.Supervise()
		states, pending := probe(ns), false
		for i, s := range states {
			pending = pending || s.State != Serves && (s.State != Exits || t.Member(ns[i]).Restarts < t.Member(ns[i]).RestartLimit)
		}
		if !pending || slices.ContainsFunc(states, MemberState.WrongData) || time.Now().After(deadline) {
			return states
		}
	}
}

// Supervise restarts the expected members that have exited, each up to its RestartLimit.
func (t *Trial) Supervise() {
	for _, m := range t.members {
		if m.expected && !m.Running() && m.Restarts < m.RestartLimit {
			m.Restarts++
			t.Must("restart "+m.Name, m.launch())
		}
	}
}

// ProbeRead is for the steps of a procedure, whose rollback may be still to come.
func (t *Trial) ProbeRead(ns []int) []MemberState {
	states := t.probe(ns, make([]string, len(ns)))
	for i := range states {
		if states[i].State == NotUndone {
			states[i].State = Serves
		}
	}
	return states
}

// probeWrite also writes one key through each member. Every acknowledged key must survive from then on.
func (t *Trial) probeWrite(ns []int) []MemberState {
	var puts []string
	for range ns {
		puts = append(puts, t.newKey(Kept))
	}
	states := t.probe(ns, puts)
	for i, s := range states {
		if s.State == Serves || s.State == NoVote {
			t.Member(ns[i]).Record(puts[i], Value(puts[i]))
		}
	}
	return states
}

// probe checks members concurrently. Each member gets its element of puts as a write, unless that is empty.
func (t *Trial) probe(ns []int, puts []string) []MemberState {
	states := make([]MemberState, len(ns))
	var probes sync.WaitGroup
	for i, n := range ns {
		probes.Go(func() { states[i] = t.probeMember(t.Member(n), puts[i]) })
	}
	probes.Wait()
	return states
}

func (t *Trial) probeMember(m *Member, put string) MemberState {
	s := MemberState{State: NoRead}
	if m.Running() {
		err := t.Request(m.number, func(ctx context.Context, c *clientv3.Client) error {
			s = examine(ctx, c, m.Ledger, put, func() error { return t.Votes(ctx, m.number) })
			return nil
		})
		if err != nil {
			s = s.failed(NoRead, err)
		}
	}
	s.Name, m.ID = m.Name, cmp.Or(s.id, m.ID)
	if !m.Running() && !s.WrongData() {
		s.State = Exits
	}
	if s.State != Serves {
		log, _ := m.Log() // the line is only a hint
		s.Log = lastLine(log, func(line string) bool { return !uninformative.MatchString(line) })
	}
	return s
}

// examine returns the state of a running member. Unless put is empty, the member must also accept that key, and vote.
func examine(ctx context.Context, kv clientv3.KV, l *Ledger, put string, votes func() error) (s MemberState) {
	if put == "" {
		return l.audit(ctx, kv)
	}
	if _, err := kv.Put(ctx, put, Value(put)); err != nil {
		return s.failed(NoWrite, err)
	}
	if s = l.audit(ctx, kv); s.State == Serves {
		if err := votes(); err != nil {
			return s.failed(NoVote, err)
		}
	}
	return s
}

// Votes queries /readyz, which passes only on a voter. Holdfast lists a joining member as a voter before it is one.
// Members of etcd always pass, because each failure of etcd would excuse a failure of Holdfast.
func (t *Trial) Votes(ctx context.Context, n int) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, t.ClientURL(n)+"/readyz", nil)
	if err != nil || t.Server == Etcd {
		return err
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if request.URL.Scheme == "https" {
		transport.TLSClientConfig = t.CA.Client(clientName)
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("/readyz: %q", body)
	}
	return err
}

// uninformative matches routine log lines, the warnings that the probes themselves cause, and stack frames.
var uninformative = regexp.MustCompile(`"level":"info"|"msg":"request stats"|\.go:\d+ \+0x|^\S+\(.*\)$|^created by |^goroutine `)

func lastLine(text []byte, match func(string) bool) (last string) {
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && match(line) {
			last = line
		}
	}
	return last
}
