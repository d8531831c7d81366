package state

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/internal/statehash"
)

// WindowSize is the number of a member's most recent request sequence numbers that the state remembers, in order
// to detect duplicates. It is therefore also the number of requests that a member may have in flight.
const WindowSize = 1 << 16

const windowWords = WindowSize / 64

// window is a member's deduplication window. It records which of the member's requests have been
// applied, so that each is applied at most once, however often it is duplicated or resent.
//
// The last WindowSize sequence numbers are tracked in a ring of bits, indexed by seq modulo WindowSize. An older
// request is rejected, because it may have been applied. Sequence numbers start anew, at any value, each time the member
// starts (RequestID.Boot). In the diagram, h is the field high, the highest sequence number applied:
//
//	seq  …  h-65536 | h-65535  …  h-2  h-1   h | h+1 …
//	      forgotten |       1       1    0   1 | fresh
//
// Invariants:
//  1. high is 0 if and only if no request of this boot has been applied; bits is then nil.
//  2. The bit for high is set. bits covers only (high-WindowSize, high], and has
//     wordsFor(high) words.
//  3. boot never decreases unless incarnation changes.
type window struct {
	incarnation uint64 // ID of the member's disk; 0 until a request or configuration supplies it
	boot        uint64
	high        uint64
	bits        []uint64 // nil until the first request
}

// wordsFor returns the length of window.bits for a given value of window.high. The bitmap grows with the sequence
// numbers until it has WindowSize bits.
func wordsFor(high uint64) int { return int(min(high/64, windowWords-1)) + 1 }

// empty reports whether the window is in its zero state: no request has been recorded, and the ID of the member's
// disk is not known yet.
func (w *window) empty() bool { return w.incarnation == 0 && w.boot == 0 && w.high == 0 }

// markApplied records a request as applied. It returns ErrDuplicate if the request was already recorded. It
// returns ErrAmbiguous if the window can't tell, because the request is too old, predates the member's last
// restart, or comes from another disk of the member.
func (w *window) markApplied(id RequestID) error {
	switch {
	case w.incarnation == 0:
		w.incarnation = id.Incarnation
	case w.incarnation != id.Incarnation:
		return ErrAmbiguous
	}
	switch {
	case id.Boot < w.boot:
		return ErrAmbiguous
	case id.Boot > w.boot:
		w.restart(id.Boot)
	}
	return w.markSeq(id.Seq)
}

// applied reports whether request id has been applied or may have been, in which case markApplied would return an
// error. It doesn't change the window.
func (w *window) applied(id RequestID) bool {
	switch {
	case w.incarnation != 0 && w.incarnation != id.Incarnation, id.Boot < w.boot:
		return true
	case id.Boot > w.boot || id.Seq > w.high:
		return false
	}
	return w.high-id.Seq >= WindowSize || w.has(id.Seq)
}

// markSeq records that the request with sequence number seq, from the member's current run, has been applied. It
// returns ErrDuplicate if seq was already recorded, and ErrAmbiguous if seq is too old for the window.
func (w *window) markSeq(seq uint64) error {
	if seq == 0 {
		panic("state: window.markSeq of sequence 0")
	}
	if seq > w.high {
		w.raiseHigh(seq)
		return nil
	}
	if w.high-seq >= WindowSize {
		return ErrAmbiguous
	}
	if w.has(seq) {
		return ErrDuplicate
	}
	w.set(seq)
	return nil
}

// raiseHigh records seq as the new highest applied sequence number. It clears the bits of the numbers between the
// old maximum and seq: those requests haven't been applied, but their bits in the ring may still be set for older
// numbers.
func (w *window) raiseHigh(seq uint64) {
	if more := wordsFor(seq) - len(w.bits); more > 0 {
		w.bits = append(w.bits, make([]uint64, more)...)
	}
	if seq-w.high >= WindowSize {
		clear(w.bits)
	} else {
		for s := w.high + 1; s < seq; s++ {
			w.bits[s/64%windowWords] &^= 1 << (s % 64)
		}
	}
	w.high = seq
	w.set(seq)
}

func (w *window) has(seq uint64) bool {
	return w.bits[seq/64%windowWords]&(1<<(seq%64)) != 0
}

func (w *window) set(seq uint64) {
	w.bits[seq/64%windowWords] |= 1 << (seq % 64)
}

// restart clears the window after the member has restarted. boot is the member's new start count, for which
// sequence numbers begin anew.
func (w *window) restart(boot uint64) {
	*w = window{incarnation: w.incarnation, boot: boot}
}

// bind restricts the window to requests from the given incarnation, the ID of the member's disk in Raft's
// configuration. If the incarnation changes, the window is cleared. Forgetting the old incarnation's requests is
// safe, because markApplied rejects all of them from then on. An incarnation of 0 means unknown, and changes nothing.
func (w *window) bind(incarnation uint64) {
	if incarnation == 0 || incarnation == w.incarnation {
		return
	}
	*w = window{incarnation: incarnation}
}

func (w *window) clone() window {
	c := *w
	c.bits = slices.Clone(w.bits)
	return c
}

func (w *window) hash(h statehash.Sum) statehash.Sum {
	h = h.Add(w.incarnation).Add(w.boot).Add(w.high)
	for i, word := range w.bits {
		if word != 0 {
			h = h.Add(uint64(i)).Add(word)
		}
	}
	return h
}

// check panics if an invariant is broken.
func (w *window) check() {
	if (w.high == 0) != (w.bits == nil) || w.high != 0 && !w.has(w.high) {
		panic(fmt.Sprintf("state: window high %d without its bit", w.high))
	}
	if w.high != 0 && len(w.bits) != wordsFor(w.high) {
		panic(fmt.Sprintf("state: window high %d with %d words", w.high, len(w.bits)))
	}
}
