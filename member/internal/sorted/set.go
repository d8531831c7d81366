// Package sorted implements an ordered set for very many small items, with constant-time
// copy-on-write clones.
//
// A lease counts 64 bytes toward the quota, and a member may have tens of millions of leases.
// google/btree leaves nodes half empty when items are inserted in ascending order, which alone
// exceeds that size. This tree sizes each leaf to the items that it holds.
package sorted

import "slices"

const (
	// nodeMax is the most items of a leaf, or children of an inner node.
	nodeMax = 64
	// nodeSpare is the room for further items in a new array.
	nodeSpare = 4
)

// Set is a copy-on-write B+ tree. One goroutine may change it; any number may read its clones.
type Set[T any] struct {
	compare func(a, b T) int
	root    *node[T]
	own     *edition
	count   int
}

// edition marks the nodes that a set has made since its last clone: only those may it change in place.
type edition struct{ _ byte }

// node is a leaf if it has no children. An inner node has an item between each two children: above all items to the
// left of it, and not above any to the right. All leaves are at one depth, and only the root may be empty.
type node[T any] struct {
	own      *edition
	items    []T
	children []*node[T]
}

// New returns an empty set. Items that compare equal replace each other.
func New[T any](compare func(a, b T) int) *Set[T] {
	return &Set[T]{compare: compare, root: &node[T]{}, own: new(edition)}
}

// Clone returns a set with the same items. Later changes to either don't show in the other.
func (s *Set[T]) Clone() *Set[T] {
	s.own = new(edition)
	return &Set[T]{compare: s.compare, root: s.root, own: new(edition), count: s.count}
}

// Len returns the number of items.
func (s *Set[T]) Len() int { return s.count }

// Get returns the item that equals key.
func (s *Set[T]) Get(key T) (item T, ok bool) {
	n := s.root
	for n.children != nil {
		n = n.children[s.place(n, key)]
	}
	if i, found := slices.BinarySearchFunc(n.items, key, s.compare); found {
		return n.items[i], true
	}
	return item, false
}

// Min returns the first item.
func (s *Set[T]) Min() (item T, ok bool) {
	n := s.root
	for n.children != nil {
		n = n.children[0]
	}
	if len(n.items) == 0 {
		return item, false
	}
	return n.items[0], true
}

// place is the position of the child that may hold key.
func (s *Set[T]) place(n *node[T], key T) int {
	i, found := slices.BinarySearchFunc(n.items, key, s.compare)
	if found {
		i++
	}
	return i
}

// Ascend visits all items in order until visit returns false. visit must not change the set.
func (s *Set[T]) Ascend(visit func(T) bool) { s.ascend(s.root, nil, visit) }

// AscendFrom is Ascend for the items that are not below from.
func (s *Set[T]) AscendFrom(from T, visit func(T) bool) { s.ascend(s.root, &from, visit) }

func (s *Set[T]) ascend(n *node[T], from *T, visit func(T) bool) bool {
	first := 0
	if from != nil {
		first, _ = slices.BinarySearchFunc(n.items, *from, s.compare)
	}
	if n.children == nil {
		return !slices.ContainsFunc(n.items[first:], func(item T) bool { return !visit(item) })
	}
	for _, child := range n.children[first:] {
		if !s.ascend(child, from, visit) {
			return false
		}
		from = nil
	}
	return true
}

// fitted returns a copy with room for a few more.
func fitted[E any](list []E) []E {
	return append(slices.Grow([]E(nil), len(list)+nodeSpare), list...)
}

func insert[E any](list []E, i int, e E) []E {
	if len(list) == cap(list) {
		list = fitted(list)
	}
	return slices.Insert(list, i, e)
}

func remove[E any](list []E, i int) []E {
	if list = slices.Delete(list, i, i+1); cap(list) > (len(list)+nodeSpare)*3/2 {
		return fitted(list)
	}
	return list
}

// mutable makes the node at a place one that the set may change, and returns it.
func (s *Set[T]) mutable(at **node[T]) *node[T] {
	if n := *at; n.own != s.own {
		*at = &node[T]{own: s.own, items: fitted(n.items), children: slices.Clone(n.children)}
	}
	return *at
}

func (n *node[T]) size() int {
	if n.children == nil {
		return len(n.items)
	}
	return len(n.children)
}

// Put adds an item, and returns the one that it replaces.
func (s *Set[T]) Put(item T) (old T, replaced bool) {
	old, replaced = s.put(s.mutable(&s.root), item)
	if s.root.size() > nodeMax {
		s.root = &node[T]{own: s.own, children: []*node[T]{s.root}}
		s.split(s.root, 0)
	}
	return old, replaced
}

func (s *Set[T]) put(n *node[T], item T) (old T, replaced bool) {
	if n.children == nil {
		i, found := slices.BinarySearchFunc(n.items, item, s.compare)
		if found {
			old, n.items[i] = n.items[i], item
			return old, true
		}
		n.items = insert(n.items, i, item)
		s.count++
		return old, false
	}
	i := s.place(n, item)
	old, replaced = s.put(s.mutable(&n.children[i]), item)
	if n.children[i].size() > nodeMax {
		s.split(n, i)
	}
	return old, replaced
}

// split halves child i of n. The set owns both nodes.
func (s *Set[T]) split(n *node[T], i int) {
	left, right, at := n.children[i], &node[T]{own: s.own}, nodeMax/2
	between := left.items[at]
	if left.children == nil {
		right.items = fitted(left.items[at:])
	} else {
		right.items, right.children = fitted(left.items[at+1:]), fitted(left.children[at+1:])
		left.children = slices.Clone(left.children[:at+1])
	}
	left.items = slices.Clone(left.items[:at])
	n.items, n.children = insert(n.items, i, between), insert(n.children, i+1, right)
}

// Delete removes the item that equals key, and returns it.
func (s *Set[T]) Delete(key T) (old T, deleted bool) {
	old, deleted = s.delete(s.mutable(&s.root), key)
	for len(s.root.children) == 1 {
		s.root = s.root.children[0]
	}
	return old, deleted
}

func (s *Set[T]) delete(n *node[T], key T) (old T, deleted bool) {
	if n.children == nil {
		i, found := slices.BinarySearchFunc(n.items, key, s.compare)
		if found {
			old = n.items[i]
			n.items = remove(n.items, i)
			s.count--
		}
		return old, found
	}
	i := s.place(n, key)
	old, deleted = s.delete(s.mutable(&n.children[i]), key)
	if n.children[i].size() < nodeMax/4 {
		s.join(n, min(i, len(n.children)-2))
	}
	return old, deleted
}

// join makes one node of the children i and i+1 of n, and splits that again if it is too large.
func (s *Set[T]) join(n *node[T], i int) {
	left, right := n.children[i], n.children[i+1]
	both := &node[T]{own: s.own}
	if left.children == nil {
		both.items = slices.Concat(left.items, right.items)
	} else {
		both.items, both.children = slices.Concat(left.items, n.items[i:i+1], right.items), slices.Concat(left.children, right.children)
	}
	n.children[i] = both
	n.items, n.children = remove(n.items, i), remove(n.children, i+1)
	if both.size() > nodeMax {
		s.split(n, i)
	}
}
