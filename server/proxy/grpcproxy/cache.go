package grpcproxy

import (
	"bytes"
	"container/list"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// Limits of the cache. etcd's proxy has the same limit on the number of entries, but none on their size or age.
const (
	cacheEntriesMax = 2048
	cacheBytesMax   = 64 << 20
	entryBytesMax   = 1 << 20
	// entryAge limits how long a serializable read may miss a change that bypassed this proxy, such as a direct write,
	// a lease expiry or the enabling of authentication.
	entryAge = 10 * time.Second
)

// interval is a single key if end is empty, and the range [key, end) otherwise. An end of \0 means no upper bound.
type interval struct{ key, end []byte }

func (i interval) point() bool { return len(i.end) == 0 }

// reaches reports whether key comes before the interval's end.
func (i interval) reaches(key []byte) bool {
	switch {
	case i.point():
		return bytes.Equal(i.key, key)
	case len(i.end) == 1 && i.end[0] == 0:
		return true
	}
	return bytes.Compare(key, i.end) < 0
}

func (i interval) overlaps(j interval) bool {
	if bytes.Compare(i.key, j.key) > 0 {
		i, j = j, i
	}
	return i.reaches(j.key)
}

// cache holds responses to serializable range requests. Invariants:
//
//  1. An entry for the latest revision (RangeRequest.revision is 0) is never older than an acknowledged write through
//     this proxy that overlaps its range.
//  2. An entry is used for at most entryAge.
//
// A write may complete while an older range response is still in flight. The cache therefore compares revisions instead
// of relying on the order of calls: written removes the entries that are older than the write, and raises mark, below
// which add rejects responses.
type cache struct {
	now func() time.Time

	mu      sync.Mutex
	entries map[string]*list.Element // by requestKey
	recent  *list.List               // LRU list of *entry, most recently used first
	points  map[string]map[*entry]struct{}
	ranges  map[*entry]struct{}
	bytes   int
	mark    int64 // the highest revision of a write
}

type entry struct {
	request  string
	interval interval
	fixed    int64 // the requested revision; 0 for the latest
	response *pb.RangeResponse
	bytes    int
	until    time.Time
}

func newCache(now func() time.Time) *cache {
	c := &cache{now: now}
	c.reset()
	return c
}

// reset empties the cache. The caller holds mu, except in newCache.
func (c *cache) reset() {
	c.entries, c.recent, c.bytes = map[string]*list.Element{}, list.New(), 0
	c.points, c.ranges = map[string]map[*entry]struct{}{}, map[*entry]struct{}{}
}

// requestKey returns the cache key of a request. It ignores the serializable flag, because a linearizable response is
// also valid for a serializable request.
func requestKey(r *pb.RangeRequest) string {
	serializable := r.Serializable
	r.Serializable = true
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(r)
	r.Serializable = serializable
	if err != nil {
		return "" // add rejects this key, so get never finds it
	}
	return string(b)
}

// get returns a cached response, or nil. The response is shared, and must not be modified.
func (c *cache) get(request string) *pb.RangeResponse {
	c.mu.Lock()
	defer c.mu.Unlock()
	element, ok := c.entries[request]
	if !ok {
		return nil
	}
	e := element.Value.(*entry)
	if c.now().After(e.until) {
		c.remove(e)
		return nil
	}
	c.recent.MoveToFront(element)
	return e.response
}

// add caches a response. The caller must not modify the response afterwards.
func (c *cache) add(request string, i interval, fixed int64, resp *pb.RangeResponse) {
	size := len(request) + proto.Size(resp)
	// A negative revision means the latest, but written wouldn't invalidate its entry.
	if request == "" || size > entryBytesMax || fixed < 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if fixed == 0 && resp.Header.GetRevision() < c.mark {
		return
	}
	if element, ok := c.entries[request]; ok {
		if e := element.Value.(*entry); e.response.Header.GetRevision() > resp.Header.GetRevision() {
			return // resp belongs to an older, slower request
		}
		c.remove(element.Value.(*entry))
	}
	e := &entry{request: request, interval: i, fixed: fixed, response: resp, bytes: size, until: c.now().Add(entryAge)}
	c.entries[request] = c.recent.PushFront(e)
	c.bytes += size
	c.index(e)
	for len(c.entries) > cacheEntriesMax || c.bytes > cacheBytesMax {
		c.remove(c.recent.Back().Value.(*entry))
	}
}

// index adds an entry to the indexes that written searches. Entries at a fixed revision are not indexed, because writes
// don't change them.
func (c *cache) index(e *entry) {
	switch {
	case e.fixed != 0:
	case e.interval.point():
		key := string(e.interval.key)
		if c.points[key] == nil {
			c.points[key] = map[*entry]struct{}{}
		}
		c.points[key][e] = struct{}{}
	default:
		c.ranges[e] = struct{}{}
	}
}

// remove deletes an entry. The caller holds mu.
func (c *cache) remove(e *entry) {
	c.recent.Remove(c.entries[e.request])
	delete(c.entries, e.request)
	delete(c.ranges, e)
	key := string(e.interval.key)
	delete(c.points[key], e)
	if len(c.points[key]) == 0 {
		delete(c.points, key)
	}
	c.bytes -= e.bytes
}

// written invalidates the entries that overlap a write and are older than its revision. Revision 0 stands for a write
// with an unknown outcome, and invalidates all overlapping entries.
func (c *cache) written(revision int64, touched ...interval) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mark = max(c.mark, revision)
	for _, i := range touched {
		if i.point() {
			c.expire(c.points[string(i.key)], i, revision)
		} else {
			for _, entries := range c.points {
				c.expire(entries, i, revision)
			}
		}
		c.expire(c.ranges, i, revision)
	}
}

func (c *cache) expire(entries map[*entry]struct{}, i interval, revision int64) {
	for e := range entries {
		if (revision == 0 || e.response.Header.GetRevision() < revision) && e.interval.overlaps(i) {
			c.remove(e)
		}
	}
}

// compacted removes the entries for revisions that have been compacted.
func (c *cache) compacted(revision int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, element := range c.entries {
		if e := element.Value.(*entry); e.fixed != 0 && e.fixed < revision {
			c.remove(e)
		}
	}
}

// clear removes all entries, and makes add reject responses older than revision.
func (c *cache) clear(revision int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mark = max(c.mark, revision)
	c.reset()
}

func (c *cache) size() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.entries)
}
