package load

import (
	"context"
	"fmt"
)

// Settings holds the parameters of a workload's requests.
type Settings struct {
	Limit    int64 // keys in the answer of a list
	Reads    int   // of a hundred requests of a mixed load
	Watchers int   // of one key
	Events   int   // that a watcher has missed
	Leases   int
}

// Workload is a kind of request.
type Workload struct {
	Name string
	Does string // what one request does
	Slow bool   // a rate says little of it: by default one client waits for each answer
	kind
}

// kind defines a workload's requests, either as unary calls of an operation or as a Sender that must be opened.
type kind struct {
	fill   bool // the keys must be there before
	calls  func(Keys, Settings) Operation
	open   func(context.Context, *Target, Settings) (Sender, error)
	events func(Settings) int // that one request brings; nil for one
}

// Workloads lists all workloads.
var Workloads = []Workload{
	{"put", "writes a random key", false, kind{calls: func(k Keys, _ Settings) Operation { return k.Put() }}},
	{"get", "reads a random key (linearizable)", false, kind{fill: true, calls: func(k Keys, _ Settings) Operation { return k.Get(false) }}},
	{"get-serializable", "reads a random key from the member's own state (possibly stale)", false, kind{fill: true, calls: func(k Keys, _ Settings) Operation { return k.Get(true) }}},
	{"list", "reads --limit keys, starting at a random key", false, kind{fill: true, calls: func(k Keys, s Settings) Operation { return k.List(s.Limit) }}},
	{"count", "counts the keys", false, kind{fill: true, calls: func(k Keys, _ Settings) Operation { return k.Counting() }}},
	{"txn", "compares a key's version and writes the key", false, kind{calls: func(k Keys, _ Settings) Operation { return k.Txn() }}},
	{"mixed", "--reads percent gets, the rest puts", false, kind{fill: true, calls: func(k Keys, s Settings) Operation {
		return Mixed(s.Reads, k.Get(false), k.Put())
	}}},
	{"watch", "writes a key and waits until all --watchers have the event", false, kind{
		open:   func(ctx context.Context, t *Target, s Settings) (Sender, error) { return t.FanOut(ctx, s.Watchers) },
		events: func(s Settings) int { return s.Watchers },
	}},
	{"catch-up", "starts a watch --events behind and waits for the newest event", true, kind{
		open:   func(ctx context.Context, t *Target, s Settings) (Sender, error) { return t.CatchUp(ctx, s.Events) },
		events: func(s Settings) int { return s.Events },
	}},
	{"renew", "sends a keep-alive for one of --leases, on one stream per connection", false, kind{
		open: func(ctx context.Context, t *Target, s Settings) (Sender, error) { return t.Renewals(ctx, s.Leases) },
	}},
}

// Find returns the workload with a name.
func Find(name string) (Workload, error) {
	for _, w := range Workloads {
		if w.Name == name {
			return w, nil
		}
	}
	return Workload{}, fmt.Errorf("unknown operation %q", name)
}

// Events returns the number of events that one request produces.
func (w Workload) Events(s Settings) int {
	if w.events == nil {
		return 1
	}
	return w.events(s)
}

// Open prepares a target for a workload's requests, and returns their Sender. A Sender that is also a Closer must be
// closed.
func (w Workload) Open(ctx context.Context, t *Target, s Settings, progress func(written int)) (Sender, error) {
	if w.fill {
		if err := t.Fill(ctx, progress); err != nil {
			return nil, err
		}
	}
	return w.Prepared(ctx, t, s)
}

// Prepared is like Open, for a target whose keys already exist.
func (w Workload) Prepared(ctx context.Context, t *Target, s Settings) (Sender, error) {
	if w.open != nil {
		return w.open(ctx, t, s)
	}
	return t.Calls(w.calls(t.Keys, s)), nil
}

// Closer is a Sender that must release resources other than keys on the servers.
type Closer interface{ Close(context.Context) error }
