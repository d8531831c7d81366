package sim

import (
	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/mvcc"
)

// storeLook is a member's MVCC store from one moment on.
type storeLook struct {
	lookSpan
	// Down: no process runs, and the store was in its memory.
	Down      bool  `json:"down,omitempty"`
	Revision  int64 `json:"revision"`
	Compacted int64 `json:"compacted"` // -1: never
	// Keys are the first keys in order; More counts the others.
	Keys []filmedKey `json:"keys"`
	More int         `json:"more,omitempty"`
}

// filmedKey has the newest versions of a key, oldest first.
type filmedKey struct {
	Key      string          `json:"key"`
	Versions []filmedVersion `json:"versions"`
}

type filmedVersion struct {
	Revision int64  `json:"revision"`
	Value    string `json:"value"`
	Deleted  bool   `json:"deleted,omitempty"`
}

// How much of a store is filmed. The view shows fewer revisions than filmedVersionsMax.
const (
	filmedKeysMax     = 8
	filmedVersionsMax = 16
	filmedValueMax    = 12
)

// storeVersion differs whenever a member's storeLook may differ.
type storeVersion struct {
	up             bool
	epoch, applied uint64
}

func (n *Node) storeVersion() storeVersion {
	if !n.up {
		return storeVersion{epoch: 1}
	}
	return storeVersion{true, n.epoch, stateOf(n.rep).AppliedIndex()}
}

// eachVersion calls f for the versions in a running member's store, in the order of revisions.
func (n *Node) eachVersion(f func(r *mvcc.Record)) {
	_ = stateOf(n.rep).View().KV.Export(func(r mvcc.Record) error { f(&r); return nil }) // only f could fail
}

func (n *Node) storeLook() *storeLook {
	if !n.up {
		return &storeLook{Down: true}
	}
	view := stateOf(n.rep).View()
	l := &storeLook{Revision: view.Revision(), Compacted: view.CompactRevision()}
	keys, count := make([]filmedKey, filmedKeysMax), 0
	n.eachVersion(func(r *mvcc.Record) {
		count = max(count, int(r.Rank)+1)
		if r.Rank >= filmedKeysMax {
			return
		}
		k := &keys[r.Rank]
		k.Key = shortened(string(r.Key), 24)
		k.Versions = append(k.Versions[max(0, len(k.Versions)+1-filmedVersionsMax):],
			filmedVersion{r.Revision.Main, shortened(string(r.Value), filmedValueMax), r.Version == 0})
	})
	l.Keys, l.More = keys[:min(count, filmedKeysMax)], max(0, count-filmedKeysMax)
	return l
}

// filmedWatch is a scenario's watch, as its client saw it.
type filmedWatch struct {
	By     string             `json:"by"`
	Key    string             `json:"key"`
	At     int64              `json:"at"`
	Events []filmedWatchEvent `json:"events"`
}

// filmedWatchEvent is an event or, with Compacted, a cancellation.
type filmedWatchEvent struct {
	At int64 `json:"at"`
	filmedVersion
	Compacted int64 `json:"compacted,omitempty"`
}

func (c *storageCamera) addWatches() {
	if c.w.load == nil {
		return
	}
	for _, s := range c.w.load.streams {
		if s.story == nil {
			continue
		}
		f := filmedWatch{By: s.story.by, Key: shortened(string(s.watchers[0].request.Key), 24), At: s.story.at}
		s.eachResponse(func(r *linearizability.WatchResponse) {
			if r.Compacted > 0 {
				f.Events = append(f.Events, filmedWatchEvent{At: r.Time, Compacted: r.Compacted})
			}
			for _, e := range r.Events {
				f.Events = append(f.Events, filmedWatchEvent{At: r.Time, filmedVersion: filmedVersion{e.KV.Mod, shortened(e.KV.Value, filmedValueMax), e.Deleted}})
			}
		})
		c.Watches = append(c.Watches, f)
	}
}

// eachResponse calls f for the responses that a stream has received, on all of its connections.
func (s *watchStream) eachResponse(f func(r *linearizability.WatchResponse)) {
	for _, record := range s.w.load.watches {
		if own := s.watchers[0].record; own == nil || record.Client != own.Client {
			continue
		}
		for i := range record.Responses {
			f(&record.Responses[i])
		}
	}
}
