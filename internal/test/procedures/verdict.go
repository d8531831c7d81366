package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// fate is what a procedure should do to a key. It is also the key's prefix.
type fate string

const (
	kept    fate = "kept/"    // the key must survive
	losable fate = "losable/" // the key may be lost
	undone  fate = "undone/"  // the procedure is a rollback that must remove the key
)

// keys records the acknowledged writes of one cluster that must survive. Each key is its own value.
type keys struct{ kept []string }

// write writes ten new keys through a member.
func (t *trial) write(via int, f fate) {
	for range 10 {
		key := t.newKey(f)
		t.retry("put", via, func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.Put(ctx, key, key)
			return err
		})
		if k := t.member(via).keys; f == kept {
			k.kept = append(k.kept, key)
		}
	}
}

func (t *trial) newKey(f fate) string {
	t.written++
	return fmt.Sprint(f, t.written)
}

// separate declares that members form a cluster of their own from now on, which must have these keys.
func (t *trial) separate(inherited []string, ns ...int) {
	own := &keys{kept: slices.Clone(inherited)}
	for _, n := range ns {
		t.member(n).keys = own
	}
}

// The states of a member. Only the first is service.
const (
	serves    = "serves"
	exits     = "exits"
	noWrite   = "accepts no write"
	noRead    = "serves no linearizable read"
	lacksKeys = "lacks acknowledged keys"
	notUndone = "has keys that the rollback should remove"
)

// memberState is the verdict on one member.
type memberState struct {
	Name  string `json:"name"`
	State string `json:"state"`
	Error string `json:"error,omitempty"` // of the failed request
	Log   string `json:"log,omitempty"`   // the last warning or error of a member that doesn't serve
}

func (s memberState) wrongData() bool { return s.State == lacksKeys || s.State == notUndone }

// holdTime separates the two checks of a verdict, to detect a member that serves only until its peers dial it.
const holdTime = 2 * time.Second

// verdict waits until all expected members serve, and then checks them again. The second check requires the keys that
// the first one wrote, which detects members that serve different histories.
func (t *trial) verdict() []memberState {
	states := t.poll(t.expected(), t.probeWrite)
	if allServe(states) {
		t.pause(holdTime)
		states = t.poll(t.expected(), t.probeWrite)
	}
	return states
}

// await waits until these members serve. It writes nothing.
func (t *trial) await(ns ...int) {
	for _, s := range t.poll(ns, t.probeRead) {
		if s.State != serves {
			t.must("wait for "+s.Name, fmt.Errorf("the member %s", s.State))
		}
	}
}

// poll probes members until all serve, one has wrong data, the others exit persistently, or patience runs out.
func (t *trial) poll(ns []int, probe func([]int) []memberState) []memberState {
	for deadline := time.Now().Add(t.patience); ; t.pause(retryInterval) {
		t.supervise()
		states, pending := probe(ns), false
		for i, s := range states {
			pending = pending || s.State != serves && (s.State != exits || t.member(ns[i]).restarts < restartLimit)
		}
		if !pending || slices.ContainsFunc(states, memberState.wrongData) || time.Now().After(deadline) {
			return states
		}
	}
}

// supervise restarts the expected members that have exited, up to restartLimit times.
func (t *trial) supervise() {
	for _, m := range t.members {
		if m.expected && !m.Running() && m.restarts < restartLimit {
			m.restarts++
			t.must("restart "+m.Name, m.launch())
		}
	}
}

func allServe(states []memberState) bool {
	return !slices.ContainsFunc(states, func(s memberState) bool { return s.State != serves })
}

// probeRead is for the steps of a procedure, whose rollback may be still to come.
func (t *trial) probeRead(ns []int) []memberState {
	states := t.probe(ns, make([]string, len(ns)))
	for i := range states {
		if states[i].State == notUndone {
			states[i].State = serves
		}
	}
	return states
}

// probeWrite also writes one key through each member. Every acknowledged key must survive from then on.
func (t *trial) probeWrite(ns []int) []memberState {
	var puts []string
	for range ns {
		puts = append(puts, t.newKey(kept))
	}
	states := t.probe(ns, puts)
	for i, s := range states {
		if k := t.member(ns[i]).keys; s.State == serves {
			k.kept = append(k.kept, puts[i])
		}
	}
	return states
}

// probe checks members concurrently. Each member gets its element of puts as a write, unless that is empty.
func (t *trial) probe(ns []int, puts []string) []memberState {
	states := make([]memberState, len(ns))
	var probes sync.WaitGroup
	for i, n := range ns {
		probes.Go(func() { states[i] = t.probeMember(t.member(n), puts[i]) })
	}
	probes.Wait()
	return states
}

func (t *trial) probeMember(m *member, put string) memberState {
	s := memberState{Name: m.Name, State: noRead}
	if m.Running() {
		err := t.request(m.number, func(ctx context.Context, c *clientv3.Client) error {
			if put != "" {
				if _, err := c.Put(ctx, put, put); err != nil {
					s.State = noWrite
					return err
				}
			}
			got, err := c.Get(ctx, "", clientv3.WithPrefix())
			if err == nil {
				m.id, s.State = got.Header.MemberId, m.keys.check(got)
			}
			return err
		})
		if err != nil {
			s.Error = err.Error()
		}
	}
	if !m.Running() && !s.wrongData() {
		s.State = exits
	}
	if s.State != serves {
		log, _ := m.Log() // the line is only a hint
		s.Log = lastLine(log, func(line string) bool { return !uninformative.MatchString(line) })
	}
	return s
}

// check returns the state of a member that responded with these keys.
func (k *keys) check(got *clientv3.GetResponse) string {
	values, state := map[string]string{}, serves
	for _, kv := range got.Kvs {
		if strings.HasPrefix(string(kv.Key), string(undone)) {
			state = notUndone
		}
		values[string(kv.Key)] = string(kv.Value)
	}
	if slices.ContainsFunc(k.kept, func(key string) bool { return values[key] != key }) {
		return lacksKeys
	}
	return state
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
