package raft

import "fmt"

// tail holds the newest entries of the log in memory.
//
// The driver may use the slices of entries that Node.Output returns long after the call, and those slices
// share this type's backing array. An array element is therefore never overwritten: truncation copies the
// remaining entries to a new array, and eviction only reslices or copies.
//
// Invariants:
//  1. entries is contiguous and ends at index next-1.
//  2. Every entry that is uncommitted or not yet durable is in the tail, except for entries that
//     were not loaded from disk at startup.
//  3. bytes is the payload size of all entries, and evictableBytes is the payload size of those at
//     or before index evictable.
type tail struct {
	entries []Entry
	next    Index // the index after the last entry
	bytes   int
	// dropped and droppedBytes are the number and payload size of the evicted entries that the slice's backing
	// array still keeps alive.
	dropped, droppedBytes int

	evictable      Index // entries up to this index are applied and durable, so they may be evicted
	evictableBytes int
}

// first returns the lowest index in the tail, or t.next if the tail is empty.
func (t *tail) first() Index { return t.next - Index(len(t.entries)) }

func (t *tail) append(e Entry) {
	if e.Index != t.next {
		panic(fmt.Sprintf("raft: tail append %s, next is %d", e.ID(), t.next))
	}
	t.entries = append(t.entries, e)
	t.next++
	t.bytes += len(e.Data)
}

// slice returns the entries in [from, to], which must all be in the tail.
func (t *tail) slice(from, to Index) []Entry {
	f := t.first()
	return t.entries[from-f : to-f+1 : to-f+1]
}

// upTo returns the longest prefix of the entries [from, to] within the limits entriesMax and
// bytesMax, but at least one entry.
func (t *tail) upTo(from, to Index, entriesMax, bytesMax int) []Entry {
	return prefix(t.slice(from, to), entriesMax, bytesMax)
}

// prefix returns the longest prefix of es within the limits, but at least one entry.
func prefix(es []Entry, entriesMax, bytesMax int) []Entry {
	n, bytes := 0, 0
	for n < len(es) && n < entriesMax {
		bytes += len(es[n].Data)
		if n > 0 && bytes > bytesMax {
			break
		}
		n++
	}
	return es[:n:n]
}

// truncate removes the entries at and after the given index.
func (t *tail) truncate(from Index) {
	keep := 0
	if f := t.first(); from > f {
		keep = int(from - f)
	}
	t.entries = append(make([]Entry, 0, keep+16), t.entries[:keep]...)
	t.dropped, t.droppedBytes, t.next, t.bytes = 0, 0, from, payloadBytes(t.entries)
}

func (t *tail) reset(next Index) {
	*t = tail{next: next, evictable: next - 1}
}

// evict records that the entries up to index i are applied and durable, and evicts the oldest of
// those entries until the rest are within the limits.
func (t *tail) evict(i Index, entriesMax, bytesMax int) {
	for ; t.evictable < i; t.evictable++ {
		if k := t.evictable + 1; k >= t.first() && k < t.next {
			t.evictableBytes += len(t.entries[k-t.first()].Data)
		}
	}
	n := 0
	for f := t.first(); f+Index(n) <= t.evictable && n < len(t.entries); n++ {
		if int(t.evictable-f)+1-n <= entriesMax && t.evictableBytes <= bytesMax {
			break
		}
		t.evictableBytes -= len(t.entries[n].Data)
	}
	t.drop(n)
}

// shrink evicts the oldest entries, applied or not, while the whole tail exceeds the limits. It
// evicts no entry after index i.
func (t *tail) shrink(i Index, entriesMax, bytesMax int) {
	n, f := 0, t.first()
	for bytes := t.bytes; f+Index(n) <= i && n < len(t.entries) && (bytes > bytesMax || len(t.entries)-n > entriesMax); n++ {
		bytes -= len(t.entries[n].Data)
	}
	if n > 0 {
		t.trimTo(f + Index(n))
	}
}

// trimTo evicts the entries before the given index.
func (t *tail) trimTo(first Index) {
	n := 0
	for f := t.first(); f+Index(n) < first && n < len(t.entries); n++ {
		if f+Index(n) <= t.evictable {
			t.evictableBytes -= len(t.entries[n].Data)
		}
	}
	t.drop(n)
}

// droppedMax bounds the payload bytes that evicted entries keep alive through the backing array.
// Beyond this limit, drop copies the tail to a new array.
const droppedMax = 1 << 20

func (t *tail) drop(n int) {
	bytes := payloadBytes(t.entries[:n])
	t.bytes, t.droppedBytes = t.bytes-bytes, t.droppedBytes+bytes
	t.entries = t.entries[n:]
	t.dropped += n
	if t.dropped > len(t.entries)+256 || t.droppedBytes > droppedMax {
		t.entries, t.dropped, t.droppedBytes = append(make([]Entry, 0, 2*len(t.entries)), t.entries...), 0, 0
	}
}

func payloadBytes(es []Entry) int {
	n := 0
	for i := range es {
		n += len(es[i].Data)
	}
	return n
}
