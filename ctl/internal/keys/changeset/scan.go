package changeset

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A range request is limited by count, not by size, so each page's count follows from the size of the page before.
const (
	pageKeysFirst = 32
	pageKeysMax   = 10_000
	pageBytes     = 4 << 20
)

// cursor reads a selection in key order, page by page at one revision.
type cursor struct {
	store  Store
	keys   Index
	ranges []Scope // that have pages left
	rev    int64   // 0 until the first page fixes it
	from   string  // no unread key is lower
	limit  int64
	page   []*Entry
}

func (s Store) cursor(keys Selection, rev int64) *cursor {
	return &cursor{store: s, keys: keys.Index(), ranges: keys.Ranges(), rev: rev, limit: pageKeysFirst}
}

// next returns the next entry, or nil at the end.
func (c *cursor) next(ctx context.Context) (*Entry, error) {
	for len(c.page) == 0 && len(c.ranges) > 0 {
		if err := c.fill(ctx); err != nil {
			return nil, err
		}
		c.page = slices.DeleteFunc(c.page, func(e *Entry) bool { return e == nil || !c.keys.Has(e.Key) })
	}
	if len(c.page) == 0 {
		return nil, nil
	}
	e := c.page[0]
	c.page = c.page[1:]
	return e, nil
}

// fill reads the next page: several single keys, or a part of one range.
func (c *cursor) fill(ctx context.Context) (err error) {
	var names []string
	for len(names) < min(len(c.ranges), opsDefault) && !c.ranges[len(names)].Prefix {
		names = append(names, c.ranges[len(names)].Key)
	}
	if len(names) > 1 {
		c.ranges = c.ranges[len(names):]
		c.page, c.rev, err = c.store.lookUp(ctx, names, c.rev)
		return err
	}
	key, end := c.ranges[0].Bounds()
	resp, err := c.store.get(ctx, max(key, c.from), clientv3.WithRange(end), clientv3.WithRev(c.rev), clientv3.WithLimit(c.limit))
	if err != nil {
		return c.store.explain(ctx, err, c.ranges[0], c.rev)
	}
	c.rev = cmp.Or(c.rev, resp.Header.Revision)
	var size int64
	for _, kv := range resp.Kvs {
		c.page = append(c.page, entryOf(kv))
		size += int64(len(kv.Key) + len(kv.Value))
	}
	if !resp.More || len(resp.Kvs) == 0 {
		c.ranges, c.limit = c.ranges[1:], pageKeysFirst
		return nil
	}
	c.from = c.page[len(c.page)-1].Key + "\x00"
	c.limit = max(1, min(c.limit*pageBytes/size, 4*c.limit, pageKeysMax))
	return nil
}

// Scan calls each for the scope's keys at rev (0: the latest) in key order, and returns the revision that it read.
func (s Store) Scan(ctx context.Context, scope Scope, rev int64, each func(Entry) error) (int64, error) {
	c := s.cursor(Selection{scope}, rev)
	for {
		e, err := c.next(ctx)
		if e == nil {
			return c.rev, err
		}
		if err := each(*e); err != nil {
			return c.rev, err
		}
	}
}

// Empty reports whether the scope has no keys at rev.
func (s Store) Empty(ctx context.Context, scope Scope, rev int64) (bool, error) {
	first, err := s.cursor(Selection{scope}, rev).next(ctx)
	return first == nil, err
}

// source yields entries in key order, and then nil.
type source func(context.Context) (*Entry, error)

// sourceOf yields sorted entries.
func sourceOf(entries []Entry) source {
	return func(context.Context) (e *Entry, _ error) {
		if len(entries) > 0 {
			e, entries = &entries[0], entries[1:]
		}
		return e, nil
	}
}

// join calls each once for every key in either source, whether or not the values differ.
func join(ctx context.Context, before, after source, each func(Change) error) (err error) {
	var a, b *Entry
	for c := (Change{Old: &Entry{}, New: &Entry{}}); ; {
		if c.Old != nil {
			if a, err = before(ctx); err != nil {
				return err
			}
		}
		if c.New != nil {
			if b, err = after(ctx); err != nil {
				return err
			}
		}
		switch {
		case a == nil && b == nil:
			return nil
		case b == nil || a != nil && a.Key < b.Key:
			c = Change{Key: a.Key, Old: a}
		case a == nil || b.Key < a.Key:
			c = Change{Key: b.Key, New: b}
		default:
			c = Change{Key: a.Key, Old: a, New: b}
		}
		if err := each(c); err != nil {
			return err
		}
	}
}

// Change is the difference in one key. Old or New is nil if the key is absent on that side.
type Change struct {
	Key      string
	Old, New *Entry
}

// Kind returns "add", "change" or "delete".
func (c Change) Kind() string {
	switch {
	case c.Old == nil:
		return "add"
	case c.New == nil:
		return "delete"
	}
	return "change"
}

// sameValue reports whether both entries are absent, or both have the same value.
func sameValue(a, b *Entry) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Value == b.Value
}

func hasLease(e *Entry) bool { return e != nil && e.Lease != 0 }

// OnlyGainsLease reports whether a permanent key gets a lease, and keeps its value.
func (c Change) OnlyGainsLease() bool {
	return sameValue(c.Old, c.New) && !hasLease(c.Old) && hasLease(c.New)
}

// Diff calls each, in key order, for the keys whose existence or value differs between two revisions, and for the keys
// that have only gained a lease. It returns the second revision, which is the latest if to is 0.
func (s Store) Diff(ctx context.Context, keys Selection, from, to int64, each func(Change) error) (int64, error) {
	few, err := s.fewChanges(ctx, keys, from, to)
	if err != nil {
		return 0, err
	}
	if few != nil {
		return few.revision, diff(ctx, few.before(), few.after(), each)
	}
	after := s.cursor(keys, to)
	err = diff(ctx, s.cursor(keys, from).next, after.next, each)
	return after.rev, err
}

// DiffSince is like Diff, from sorted entries to the latest revision.
func (s Store) DiffSince(ctx context.Context, keys Selection, before []Entry, each func(Change) error) (int64, error) {
	after := s.cursor(keys, 0)
	err := diff(ctx, sourceOf(before), after.next, each)
	return after.rev, err
}

// DiffEntries is like Diff, for two lists of sorted entries.
func DiffEntries(before, after []Entry, each func(Change) error) error {
	return diff(context.Background(), sourceOf(before), sourceOf(after), each)
}

func diff(ctx context.Context, before, after source, each func(Change) error) error {
	return join(ctx, before, after, func(c Change) error {
		if sameValue(c.Old, c.New) && !c.OnlyGainsLease() {
			return nil
		}
		return each(c)
	})
}

// opsDefault is the default of the server's --max-txn-ops. No request reveals the actual limit.
const opsDefault = 128

// lookUp reads single keys at one revision (0: the latest). It returns an entry or nil for each key, and the revision.
func (s Store) lookUp(ctx context.Context, keys []string, rev int64) (found []*Entry, _ int64, _ error) {
	for n := opsDefault; len(keys) > 0; {
		var gets []clientv3.Op
		for _, key := range keys[:min(n, len(keys))] {
			gets = append(gets, clientv3.OpGet(key, clientv3.WithRev(rev)))
		}
		var resp *clientv3.TxnResponse
		err := s.retry(ctx, func() (err error) {
			request, cancel := context.WithTimeout(ctx, s.timeout())
			defer cancel()
			resp, err = s.Client.Txn(request).Then(gets...).Commit()
			return err
		})
		if ExceedsLimit(err) && len(gets) > 1 {
			n = len(gets) / 2
			continue
		}
		if denied(err) {
			return nil, 0, fmt.Errorf("reading %s: %w", NameKeys(keys[:len(gets)]), err)
		}
		if err != nil {
			return nil, 0, s.explain(ctx, err, Scope{Key: keys[0]}, rev)
		}
		for _, r := range resp.Responses {
			found = append(found, firstOf(r.GetResponseRange().Kvs))
		}
		keys, rev = keys[len(gets):], cmp.Or(rev, resp.Header.Revision)
	}
	return found, rev, nil
}
