package activity

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

const (
	// keysMax is the size at which a keyTable drops its lighter half.
	keysMax = 1024
	// levelsMax is the number of a key's prefixes that are counted.
	levelsMax = 4
	// After exactRequests requests, a request is sampled with a probability of its weight divided by sampleWeight.
	exactRequests = 500
	sampleWeight  = 64
	// A row is omitted if a row below its prefix has this share of its weight.
	explainedShare = 0.9
)

// keyTable estimates the busiest keys and prefixes in fixed memory. A row that was dropped starts again at zero.
type keyTable struct {
	// Events are counted apart, so that one change with many watchers doesn't use up exactRequests.
	requests, events atomic.Int64

	mu   sync.Mutex
	rows map[keyID]*diagnosis.BusyKey
}

type keyID struct {
	key, method string
	isPrefix    bool
}

func (t *keyTable) add(key []byte, request *diagnosis.BusyKey) {
	factor, seen := 1.0, &t.requests
	if request.Method == diagnosis.WatchEvent {
		seen = &t.events
	}
	if seen.Add(1) > exactRequests {
		if factor = max(sampleWeight/request.Weight(), 1); rand.Float64()*factor >= 1 {
			return
		}
	}
	text := string(key[:min(len(key), diagnosis.KeyBytesMax+1)])
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count(keyID{text, request.Method, request.IsPrefix}, request, factor)
	for end, levels := 2, 0; end < len(text) && levels < levelsMax; end++ {
		if text[end-1] == '/' {
			t.count(keyID{text[:end], request.Method, true}, request, factor)
			levels++
		}
	}
}

func (t *keyTable) count(id keyID, request *diagnosis.BusyKey, factor float64) {
	if t.rows == nil {
		t.rows = map[keyID]*diagnosis.BusyKey{}
	}
	row := t.rows[id]
	if row == nil {
		if len(t.rows) == keysMax {
			for _, light := range t.sorted()[keysMax/2:] {
				delete(t.rows, keyID{light.Text, light.Method, light.IsPrefix})
			}
		}
		row = &diagnosis.BusyKey{Key: diagnosis.Key{Text: id.key}, Method: id.method, IsPrefix: id.isPrefix}
		t.rows[id] = row
	}
	row.Client = request.Client
	row.Add(request, factor)
}

// sorted returns the rows, heaviest first.
func (t *keyTable) sorted() []*diagnosis.BusyKey {
	return slices.SortedFunc(maps.Values(t.rows), func(a, b *diagnosis.BusyKey) int { return cmp.Compare(b.Weight(), a.Weight()) })
}

// busiest returns the heaviest rows as rates. It omits the rows that add nothing to another row.
func (t *keyTable) busiest(limit int, perSecond float64) (busiest []diagnosis.BusyKey) {
	t.mu.Lock()
	rows := t.sorted()
	t.rows = nil // a late request must not change the rows
	t.mu.Unlock()
	for _, row := range rows {
		if len(busiest) < limit && !slices.ContainsFunc(rows, func(other *diagnosis.BusyKey) bool { return redundant(row, other) }) {
			rates := diagnosis.BusyKey{Key: diagnosis.KeyOf([]byte(row.Text)), Method: row.Method, IsPrefix: row.IsPrefix, Client: row.Client}
			rates.Add(row, perSecond)
			busiest = append(busiest, rates)
		}
	}
	return busiest
}

// redundant reports whether other explains nearly all of row, or whether row is a small part of other.
func redundant(row, other *diagnosis.BusyKey) bool {
	return contains(row, other) && other.Weight() >= explainedShare*row.Weight() ||
		contains(other, row) && row.Weight() < (1-explainedShare)*other.Weight()
}

func contains(outer, inner *diagnosis.BusyKey) bool {
	return outer.IsPrefix && outer.Method == inner.Method && len(inner.Text) > len(outer.Text) && len(outer.Text) > 1 &&
		strings.HasSuffix(outer.Text, "/") && strings.HasPrefix(inner.Text, outer.Text)
}
