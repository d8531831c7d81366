package console

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// results is a page of a search. The search is partial if Next is set.
type results struct {
	listing
	Searched int `json:"searched"` // keys
}

// search finds the keys that contain q.Key, ignoring the case of ASCII letters. Keys that start with q.Key come first:
// the server finds those without a scan, so a partial search doesn't miss them.
func search(ctx context.Context, c *session, q *request) (any, error) {
	if q.Key == "" {
		return nil, failf(kindInvalid, "The search text is empty.")
	}
	if _, err := c.readable(span{}); err != nil {
		return nil, err
	}
	found := results{listing: listing{Entries: []entry{}}}
	wanted := foldCase([]byte(q.Key))
	s := &scanner{session: c, at: q.Revision, values: q.Values}
	next, err := s.scan(ctx, searchOrder(c.access, q.Key, q.From), func(kv *mvccpb.KeyValue) bool {
		if !bytes.Contains(foldCase(slices.Clone(kv.Key)), wanted) && !bytes.Contains(foldCase(kv.Value), wanted) {
			return true
		}
		if len(found.Entries) == entriesMax {
			return false
		}
		found.Entries = append(found.Entries, entry{Key: key(kv.Key), Modified: kv.ModRevision})
		return true
	})
	found.Next, found.Searched, found.Revision = next, s.keys, s.revision
	return found, err
}

// searchOrder returns the spans that remain when a search for text continues at from: first the keys with text as their
// prefix, then the others.
func searchOrder(a *access, text, from key) (order spans) {
	first := under(text)
	if from == "" || strings.HasPrefix(string(from), string(text)) {
		order, from = a.read.within(first.intersect(span{from: from})), ""
	}
	if a.hidden { // the server would refuse the other spans
		return order
	}
	order = append(order, a.read.within(span{max(from, "\x00"), text})...)
	if first.to != "" {
		order = append(order, a.read.within(span{from: max(from, first.to)})...)
	}
	return order
}

// foldCase lowers the ASCII letters in place.
func foldCase(data []byte) []byte {
	for i, c := range data {
		if 'A' <= c && c <= 'Z' {
			data[i] = c + 'a' - 'A'
		}
	}
	return data
}
