package changeset

import (
	"context"
	"errors"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// This file compares two revisions through the history service. The cost then follows the number of changes between the
// revisions, and not the number of keys.

const (
	// A selection with fewer than manyKeys keys is as fast to scan as its changes are to list.
	manyKeys = 1000
	// A list that turns out too long is wasted, so the number of keys limits the list to a fraction of a scan's cost.
	keysPerChange = 4
	bytesPerKey   = 128
	// countedKeysMax bounds the list's memory.
	countedKeysMax = 200_000
)

// netChanges has the two versions of each key that was written between two revisions. The values may be equal.
type netChanges struct {
	byKey    map[string]Change
	revision int64 // the second revision
}

// fewChanges returns the changes of a selection from one revision to another (0: the latest). It returns nil if the caller
// must scan both revisions instead: the changes are many, or the server can't list them. The scan then also reports a
// compacted revision or a missing permission.
func (s Store) fewChanges(ctx context.Context, keys Selection, from, to int64) (*netChanges, error) {
	if from < 1 || to != 0 && to < from {
		return nil, nil
	}
	count, err := s.countPrefixes(ctx, keys)
	if err != nil || count < manyKeys {
		return nil, onlyTimeout(ctx, err)
	}
	count = min(count, countedKeysMax)
	h, err := s.Changes(ctx, Query{
		Ranges: keys.Bounds(), After: from, UpTo: to, Previous: true, Limit: count / keysPerChange, BytesMax: count * bytesPerKey,
	})
	if err != nil || h.More || h.Compacted > from {
		return nil, onlyTimeout(ctx, err)
	}
	return netChangesOf(h, keys.Index()), nil
}

// countPrefixes returns the current number of keys in the selection's ranges. It returns 0 if a range is a single key,
// because a scan reads many such keys in one request, and the history service only one.
func (s Store) countPrefixes(ctx context.Context, keys Selection) (count int, _ error) {
	if slices.ContainsFunc(keys.Ranges(), func(r Scope) bool { return !r.Prefix }) {
		return 0, nil
	}
	for _, r := range keys.Bounds() {
		resp, err := s.get(ctx, r.Key, clientv3.WithRange(r.End), clientv3.WithCountOnly())
		if err != nil {
			return 0, err
		}
		count += int(resp.Count)
	}
	return count, nil
}

// onlyTimeout returns err if a scan would only wait in vain for a second time, and otherwise nil.
func onlyTimeout(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

func netChangesOf(h *History, keys Index) *netChanges {
	n := &netChanges{byKey: map[string]Change{}, revision: h.Revision}
	for i := range h.Events {
		e := &h.Events[i]
		if !keys.Has(e.Key) {
			continue
		}
		c, seen := n.byKey[e.Key]
		if !seen && !e.Deleted { // the newest event comes first
			c.New = &e.Entry
		}
		n.byKey[e.Key] = Change{Key: e.Key, Old: e.Previous, New: c.New}
	}
	return n
}

// versions yields the old or the new versions of the changed keys.
func (n *netChanges) versions(side func(Change) *Entry) source {
	var entries []Entry
	for _, c := range n.byKey {
		if e := side(c); e != nil {
			entries = append(entries, *e)
		}
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
	return sourceOf(entries)
}

func (n *netChanges) before() source { return n.versions(func(c Change) *Entry { return c.Old }) }
func (n *netChanges) after() source  { return n.versions(func(c Change) *Entry { return c.New }) }

// omits reports whether a key was not written between the two revisions.
func (n *netChanges) omits(key string) bool {
	_, written := n.byKey[key]
	return !written
}
