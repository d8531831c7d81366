package console

import (
	"cmp"
	"context"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	entriesMax = 100 // on one page of a folder or of search results
	// listBudget ends a page early once the server has counted countedMin keys for it. etcd visits all remaining keys of a
	// range for each request, to count them.
	listBudget = 400 * time.Millisecond
	countedMin = 10_000
)

// entry is a key, or a folder: all keys with a prefix that ends in a slash.
type entry struct {
	Key      key    `json:"key"`
	Folder   bool   `json:"folder,omitempty"`
	Count    int64  `json:"count,omitempty"`    // of the readable keys in a folder, at any depth
	Modified int64  `json:"modified,omitempty"` // revision of a key
	Value    string `json:"value,omitempty"`    // an excerpt, in a glance only

	By *attribution `json:"by,omitempty"` // in a glance only
}

// listing is a page of entries in key order.
type listing struct {
	Entries  []entry `json:"entries"`
	Next     key     `json:"next,omitempty"` // request.From for the next page
	Revision int64   `json:"revision"`       // the page is at least this recent
}

// listFolder returns the keys and folders directly under the prefix q.Key. It skips the contents of each folder, so its
// cost depends on the size of the page and not on the number of keys.
func listFolder(ctx context.Context, c *session, q *request) (any, error) {
	parts, err := c.readable(under(q.Key))
	if err != nil {
		return nil, err
	}
	l := &lister{session: c, prefix: q.Key, at: q.Revision, deadline: time.Now().Add(listBudget)}
	err = l.fill(ctx, parts.within(span{from: q.From}))
	return l.listing, err
}

type lister struct {
	listing
	session  *session
	prefix   key
	at       int64
	deadline time.Time
	counted  int64
}

func (l *lister) fill(ctx context.Context, parts spans) (err error) {
	l.Entries = []entry{}
	for _, part := range parts {
		for !part.empty() && l.Next == "" && err == nil {
			part, err = l.readBatch(ctx, part)
		}
	}
	return err
}

// nothing is an empty span.
var nothing = span{"\x00", "\x00"}

// readBatch adds the first keys of a span to the page, and returns the rest of the span.
func (l *lister) readBatch(ctx context.Context, s span) (rest span, err error) {
	r, err := l.session.getSpan(ctx, s, clientv3.WithRev(l.at), clientv3.WithKeysOnly(), clientv3.WithLimit(entriesMax+1))
	if err != nil {
		return nothing, err
	}
	l.Revision, l.counted = cmp.Or(l.Revision, r.Header.Revision), l.counted+r.Count
	if l.counted >= countedMin && time.Now().After(l.deadline) && len(l.Entries) > 0 && len(r.Kvs) > 0 && !l.inLastFolder(key(r.Kvs[0].Key)) {
		l.Next = l.entryOf(key(r.Kvs[0].Key)).Key
		return nothing, nil
	}
	for _, kv := range r.Kvs {
		if !l.add(key(kv.Key), kv.ModRevision) {
			return nothing, nil
		}
	}
	if !r.More || len(r.Kvs) == 0 {
		return nothing, nil
	}
	s.from = key(r.Kvs[len(r.Kvs)-1].Key) + "\x00"
	last := &l.Entries[len(l.Entries)-1]
	if !last.Folder {
		return s, nil
	}
	folder := under(last.Key)
	if r, err = l.session.getSpan(ctx, s.intersect(folder), clientv3.WithRev(l.at), clientv3.WithCountOnly()); err != nil {
		return nothing, err
	}
	last.Count += r.Count
	s.from = folder.to // not empty, because the prefix ends in a slash
	return s, nil
}

func (l *lister) entryOf(k key) entry {
	if i := strings.IndexByte(string(k[len(l.prefix):]), '/'); i >= 0 {
		return entry{Key: k[:len(l.prefix)+i+1], Folder: true, Count: 1}
	}
	return entry{Key: k}
}

func (l *lister) inLastFolder(k key) bool {
	n := len(l.Entries)
	return n > 0 && l.Entries[n-1].Folder && strings.HasPrefix(string(k), string(l.Entries[n-1].Key))
}

// add returns false if the key belongs on the next page.
func (l *lister) add(k key, modified int64) bool {
	if l.inLastFolder(k) {
		l.Entries[len(l.Entries)-1].Count++
		return true
	}
	e := l.entryOf(k)
	if len(l.Entries) == entriesMax {
		l.Next = e.Key
		return false
	}
	if !e.Folder {
		e.Modified = modified
	}
	l.Entries = append(l.Entries, e)
	return true
}

// glance returns the first keys under the prefix q.Key, at any depth, with the start of each value.
func glance(ctx context.Context, c *session, q *request) (any, error) {
	const keysMax = 40
	parts, err := c.readable(under(q.Key))
	if err != nil {
		return nil, err
	}
	page, s := listing{Entries: []entry{}}, &scanner{session: c, at: q.Revision, values: true}
	page.Next, err = s.scan(ctx, parts, func(kv *mvccpb.KeyValue) bool {
		if len(page.Entries) == keysMax {
			return false
		}
		page.Entries = append(page.Entries, entry{Key: key(kv.Key), Modified: kv.ModRevision, Value: excerpt(kv.Value)})
		return true
	})
	if err != nil {
		return nil, err
	}
	page.Revision = s.revision
	var lookups []lookup
	for i, e := range page.Entries {
		// A later batch of the scan can have a version that is newer than the page's revision.
		lookups = append(lookups, lookup{e.Key, max(cmp.Or(q.Revision, page.Revision), e.Modified), &page.Entries[i].By})
	}
	err = c.attribute(ctx, lookups...)
	return page, err
}
