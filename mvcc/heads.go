package mvcc

import (
	"bytes"
	"encoding/binary"
)

// heads speeds up the search within a tree node. The keys of a node often share a long prefix, and a
// full comparison would have to load each key from its chunk and scan that prefix again. Each node
// therefore stores the length of its keys' common prefix, and for each key the next four bytes, called
// its head:
//
//	registry/pods/default/web-7    common 22   heads  "7"
//	registry/pods/default/web-8a                      "8a"
//	registry/pods/default/web-9                       "9"
//
// A search compares heads as integers, and compares full keys only where the heads are equal.
type heads struct {
	known  bool // false in a leaf that was loaded from a snapshot and hasn't been written since
	common int32
	of     [nodeMax + 1]uint32
}

// headOf returns the first four bytes of b, padded with zeros, as an integer that sorts like the bytes.
func headOf(b []byte) uint32 {
	if len(b) >= 4 {
		return binary.BigEndian.Uint32(b)
	}
	var head [4]byte
	copy(head[:], b)
	return binary.BigEndian.Uint32(head[:])
}

// narrow returns the positions [lo, hi) of the keys whose head equals that of key; count is the number of keys in the
// node. If key has the common prefix, the keys before lo are smaller than key, and the keys from hi on are larger.
func (h *heads) narrow(key []byte, count int) (lo, hi int) {
	head := headOf(key[min(len(key), int(h.common)):])
	// This binary search has no branch that depends on the key, because the CPU would mispredict half of them.
	for left := count; left > 0; left /= 2 {
		smaller := int((int64(h.of[lo+left/2]) - int64(head)) >> 63) // all bits set if true
		lo += (left - left/2) & smaller
	}
	hi = lo
	for hi < count && h.of[hi] == head {
		hi++
	}
	return lo, hi
}

// place corrects the position at, which a search has found on the assumption that key has the common prefix. A key
// without that prefix is before or after all count keys of the node. The sample may be any of those keys.
func (h *heads) place(key, sample []byte, at, count int) int {
	common := sample[:h.common]
	switch bytes.Compare(key[:min(len(key), len(common))], common) {
	case -1:
		return 0
	case 1:
		return count
	}
	return at
}

// keyCount returns the number of keys that a search in n compares: the items of a leaf, or the separators of an
// inner node.
func (n *node) keyCount() int {
	if n.leaf() {
		return len(n.items)
	}
	return len(n.keys)
}

func (n *node) key(i int) []byte {
	if n.leaf() {
		return n.items[i].key()
	}
	return n.keys[i]
}

// rehead recomputes n.heads, the search shortcut that holds the length of the common prefix of n's keys and the
// next four bytes of each key.
func (n *node) rehead() {
	count := n.keyCount()
	n.heads.known, n.heads.common = true, 0
	if count == 0 {
		return
	}
	first, last := n.key(0), n.key(count-1)
	n.heads.common = int32(commonLen(first, last)) // the keys are sorted, so all share this prefix
	for i := range count {
		n.heads.of[i] = headOf(n.key(i)[n.heads.common:])
	}
}

func commonLen(a, b []byte) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}

// addHead updates n.heads, the abbreviated keys that speed up searches, after a key has been inserted at position
// i.
func (n *node) addHead(i int) {
	count, key := n.keyCount(), n.key(i)
	if count == 1 || !bytes.HasPrefix(key, n.key((i + 1) % count)[:n.heads.common]) {
		n.rehead()
		return
	}
	copy(n.heads.of[i+1:count], n.heads.of[i:])
	n.heads.of[i] = headOf(key[n.heads.common:])
}

// removeHead updates n.heads, the abbreviated keys that speed up searches, after the key at position i has been
// removed.
func (n *node) removeHead(i int) { copy(n.heads.of[i:], n.heads.of[i+1:]) }
