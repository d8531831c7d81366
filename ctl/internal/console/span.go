package console

import (
	"cmp"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// span is the keys in [from, to). An empty to means that there is no upper bound.
type span struct{ from, to key }

// under returns the keys with a prefix.
func under(prefix key) span {
	if end := clientv3.GetPrefixRangeEnd(string(prefix)); end != "\x00" {
		return span{prefix, key(end)}
	}
	return span{from: prefix}
}

// only returns the span of one key.
func only(k key) span { return span{k, k + "\x00"} }

// wire returns the bounds in the notation of etcd's API.
func (s span) wire() (from, to string) {
	return cmp.Or(string(s.from), "\x00"), cmp.Or(string(s.to), "\x00")
}

func (s span) empty() bool { return s.to != "" && s.from >= s.to }

func (s span) intersect(other span) span {
	if s.to == "" || other.to != "" && other.to < s.to {
		s.to = other.to
	}
	s.from = max(s.from, other.from)
	return s
}

// String describes the span to a person.
func (s span) String() string {
	switch {
	case s == span{}:
		return "all keys"
	case s == only(s.from):
		return s.from.String()
	case s == under(s.from):
		return s.from.String() + "*"
	case s.to == "":
		return s.from.String() + " and all later keys"
	}
	return s.from.String() + " up to " + s.to.String()
}

// spans is a set of keys: sorted spans that neither overlap nor touch.
type spans []span

func union(list []span) (set spans) {
	list = slices.DeleteFunc(slices.Clone(list), span.empty)
	slices.SortFunc(list, func(a, b span) int { return strings.Compare(string(a.from), string(b.from)) })
	for _, s := range list {
		if len(set) == 0 || set[len(set)-1].to != "" && set[len(set)-1].to < s.from {
			set = append(set, s)
		} else if last := &set[len(set)-1]; last.to != "" && (s.to == "" || s.to > last.to) {
			last.to = s.to
		}
	}
	return set
}

// within returns the part of the set that lies in s.
func (set spans) within(s span) (part spans) {
	for _, mine := range set {
		if common := mine.intersect(s); !common.empty() {
			part = append(part, common)
		}
	}
	return part
}

func (set spans) covers(s span) bool {
	return slices.ContainsFunc(set, func(mine span) bool { return s.intersect(mine) == s })
}
