package mvcc

import "bytes"

// watchIndex finds the watchers that match a key. Watchers of the same key or range form a group.
// Groups for single keys are in a map. Groups for ranges are in an interval tree, ordered by start and
// then by end. Each node stores the largest end in its subtree, so that a search can skip ranges that end before the
// key. The tree is a treap whose priorities are hashes of the ranges, so its shape depends only on the set of ranges.
type watchIndex struct {
	single map[string]*group
	ranges *group
}

// group holds the watchers of one key or range.
type group struct {
	span     span
	watchers []*watcher // the lagging watchers are last, so that Publish doesn't visit them
	behind   int        // number of lagging watchers
	ready    int        // number of lagging watchers whose stream is in Hub.ready
	hits     []int      // indexes in Hub.hits of the changes that the current Publish or Step matched
	parts    [variants][]part
	built    [variants]bool

	// The interval tree's fields, used only by groups for ranges.
	left, right *group
	priority    uint64
	maxHi       []byte // largest range end in the subtree
	maxOpen     bool   // some range in the subtree has no end
}

// current returns the number of watchers that don't lag.
func (g *group) current() int { return len(g.watchers) - g.behind }

// swap moves w to position i of g.watchers, and the watcher from there to w's position.
func (g *group) swap(w *watcher, i int) {
	other := g.watchers[i]
	g.watchers[i], g.watchers[w.inGroup] = w, other
	other.inGroup, w.inGroup = w.inGroup, i
}

func newWatchIndex() watchIndex { return watchIndex{single: map[string]*group{}} }

// join returns the group of watchers for the key or range s, creating an empty group if necessary. It doesn't
// retain s's slices.
func (x *watchIndex) join(s span) *group {
	g := x.find(s)
	if g != nil {
		return g
	}
	g = &group{span: span{lo: bytes.Clone(s.lo), hi: bytes.Clone(s.hi), single: s.single, open: s.open}}
	if s.single {
		x.single[string(s.lo)] = g
		return g
	}
	g.priority = sumBytes(sumBytes(seedA, s.lo), s.hi)
	x.ranges = x.ranges.insert(g)
	return g
}

func (x *watchIndex) find(s span) *group {
	if s.single {
		return x.single[string(s.lo)]
	}
	for g := x.ranges; g != nil; {
		switch c := s.compare(g.span); {
		case c == 0:
			return g
		case c < 0:
			g = g.left
		default:
			g = g.right
		}
	}
	return nil
}

// remove drops a group that has no watchers left.
func (x *watchIndex) remove(g *group) {
	if g.span.single {
		delete(x.single, string(g.span.lo))
		return
	}
	x.ranges = x.ranges.remove(g.span)
}

// visit calls f for every group that matches key: first the group for that single key, then the ranges
// in order of start and end.
func (x *watchIndex) visit(key []byte, f func(*group)) {
	if g := x.single[string(key)]; g != nil {
		f(g)
	}
	x.ranges.visit(key, f)
}

// compare orders ranges by start and then by end. A range without an end sorts last.
func (s span) compare(o span) int {
	if c := bytes.Compare(s.lo, o.lo); c != 0 {
		return c
	}
	switch {
	case s.open && o.open:
		return 0
	case s.open:
		return 1
	case o.open:
		return -1
	}
	return bytes.Compare(s.hi, o.hi)
}

// visit calls f for the groups in g's subtree whose range contains key. It skips subtrees whose ranges
// all end at or before key, or all start after it.
func (g *group) visit(key []byte, f func(*group)) {
	if g == nil || !g.maxOpen && bytes.Compare(g.maxHi, key) <= 0 {
		return
	}
	g.left.visit(key, f)
	if bytes.Compare(g.span.lo, key) > 0 {
		return
	}
	if g.span.below(key) {
		f(g)
	}
	g.right.visit(key, f)
}

// update recomputes maxHi and maxOpen, which describe the largest range end in g's subtree, from g and its
// children.
func (g *group) update() {
	g.maxHi, g.maxOpen = g.span.hi, g.span.open
	for _, c := range [2]*group{g.left, g.right} {
		if c == nil {
			continue
		}
		g.maxOpen = g.maxOpen || c.maxOpen
		if bytes.Compare(c.maxHi, g.maxHi) > 0 {
			g.maxHi = c.maxHi
		}
	}
}

// insert adds the group n to the interval tree rooted at g, and returns the new root. The tree must not already
// contain n's range.
func (g *group) insert(n *group) *group {
	if g == nil {
		n.update()
		return n
	}
	if n.priority > g.priority {
		n.left, n.right = g.split(n.span)
		n.update()
		return n
	}
	if n.span.compare(g.span) < 0 {
		g.left = g.left.insert(n)
	} else {
		g.right = g.right.insert(n)
	}
	g.update()
	return g
}

// split divides the tree into the ranges before s and those after s.
func (g *group) split(s span) (below, above *group) {
	if g == nil {
		return nil, nil
	}
	if g.span.compare(s) < 0 {
		g.right, above = g.right.split(s)
		g.update()
		return g, above
	}
	below, g.left = g.left.split(s)
	g.update()
	return below, g
}

// remove deletes the group for the range s from the interval tree rooted at g, and returns the new root.
func (g *group) remove(s span) *group {
	if g == nil {
		return nil
	}
	switch c := s.compare(g.span); {
	case c < 0:
		g.left = g.left.remove(s)
	case c > 0:
		g.right = g.right.remove(s)
	default:
		return joinTreaps(g.left, g.right)
	}
	g.update()
	return g
}

// joinTreaps merges two treaps. All ranges in l must sort before all ranges in r.
func joinTreaps(l, r *group) *group {
	switch {
	case l == nil:
		return r
	case r == nil:
		return l
	case l.priority > r.priority:
		l.right = joinTreaps(l.right, r)
		l.update()
		return l
	}
	r.left = joinTreaps(l, r.left)
	r.update()
	return r
}
