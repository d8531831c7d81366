package auth

import (
	"cmp"
	"slices"
	"strings"
)

// span is the keys in [lo, hi), or all keys from lo on if it is open.
type span struct {
	lo, hi string
	open   bool
}

// spanOf reads key and end as etcd does: no end means one key, "\x00" all keys
// from key on.
func spanOf(key, end []byte) span {
	switch {
	case len(end) == 0:
		return span{lo: string(key), hi: string(key) + "\x00"}
	case len(end) == 1 && end[0] == 0:
		return span{lo: string(key), open: true}
	}
	return span{lo: string(key), hi: string(end)}
}

// spanIn is like spanOf, but appends the span's strings to text, so that many spans need one allocation.
func spanIn(text *strings.Builder, key, end []byte) span {
	start := text.Len()
	text.Write(key)
	if len(end) == 0 {
		text.WriteByte(0)
		hi := text.String()[start:]
		return span{lo: hi[:len(key)], hi: hi}
	}
	if len(end) == 1 && end[0] == 0 {
		return span{lo: text.String()[start:], open: true}
	}
	text.Write(end)
	both := text.String()[start:]
	return span{lo: both[:len(key)], hi: both[len(key):]}
}

func (s span) empty() bool { return !s.open && s.hi <= s.lo }

// spans are sorted and disjoint, with gaps between them.
type spans []span

// merge sorts and merges any list of spans, and overwrites that list. The result doesn't share its memory.
func merge(list []span) spans {
	slices.SortFunc(list, func(a, b span) int { return strings.Compare(a.lo, b.lo) })
	out := list[:0]
	for _, s := range list {
		if s.empty() {
			continue
		}
		if n := len(out); n > 0 && (out[n-1].open || s.lo <= out[n-1].hi) {
			out[n-1].open = out[n-1].open || s.open
			out[n-1].hi = max(out[n-1].hi, s.hi)
			continue
		}
		out = append(out, s)
	}
	return append(spans(nil), out...)
}

// at returns the span that holds key.
func (l spans) at(key string) (span, bool) {
	i, exact := slices.BinarySearchFunc(l, key, func(s span, key string) int { return cmp.Compare(s.lo, key) })
	if !exact {
		i--
	}
	if i < 0 || !l[i].open && l[i].hi <= key {
		return span{}, false
	}
	return l[i], true
}

// cover reports whether the lists together hold all of q. An empty range is
// treated like its first key: it contains none, but its request still needs a
// permission.
func cover(lists []spans, q span) bool {
	if q.empty() {
		q = span{lo: q.lo, hi: q.lo + "\x00"}
	}
	for key := q.lo; ; {
		far, ok := furthest(lists, key)
		if !ok || far.open || !q.open && far.hi >= q.hi {
			return ok
		}
		key = far.hi
	}
}

// furthest returns the span with the highest end among the spans that contain key.
func furthest(lists []spans, key string) (far span, ok bool) {
	for _, l := range lists {
		s, holds := l.at(key)
		if holds && (!ok || s.open || !far.open && s.hi > far.hi) {
			far, ok = s, true
		}
	}
	return far, ok
}
