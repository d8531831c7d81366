package mvcc

import (
	"encoding/binary"
	"math/bits"
)

// stateHash is an incrementally updated hash of the store, which replicas compare at the same applied log index to
// detect divergence. It covers only logical changes, so it doesn't depend on how much memory compaction has freed
// so far. Each write hashes the new record and the record that it replaces.
//
// chain accumulates every change in order, so replicas that reached equal keys by different paths still
// differ.
//
// live is the sum of the hashes of the existing keys. Unlike chain, it can be recomputed from the data, so the Loader
// uses it to verify a snapshot.
type stateHash struct {
	chain uint64
	live  uint64
}

// write updates the hash for a record r that replaces prev. prev is zero for a new key.
func (h *stateHash) write(r, prev *record) {
	var sum uint64
	if prev.version > 0 {
		var replaced uint64
		sum, replaced = sumTwo(sumHead(r), r.value, sumHead(prev), prev.value)
		h.live -= replaced
	} else {
		sum = sumRecord(r)
	}
	h.chain = mix(h.chain^sum, sum)
	if !r.tombstone() {
		h.live += sum
	}
}

// attribute updates the hash for the last record's attribution, given by sumAttribution. An unknown attribution has no
// effect, so that a store without times has the same hash in every release.
func (h *stateHash) attribute(sum uint64) {
	if sum != 0 {
		h.chain = mix(h.chain, sum)
	}
}

// mark updates the hash for the mark from which the store records times.
func (h *stateHash) mark(m TimeMark) { h.chain = mix(h.chain, mix(uint64(m.Revision), uint64(m.Time))) }

// sumAttribution hashes a, and returns 0 only if a is unknown.
func sumAttribution(a *Attribution) uint64 {
	if a.Time == 0 {
		return 0
	}
	return sumBytes(mix(uint64(a.Time), uint64(a.Lease)), []byte(a.User)) | 1
}

// compact updates the hash for a compaction at rev.
func (h *stateHash) compact(rev int64) {
	h.chain = mix(h.chain^seedCompact, uint64(rev))
}

// sum returns the final hash, which also covers the current and compacted revisions.
func (h *stateHash) sum(rev, compacted int64) uint64 {
	return mix(mix(h.chain, h.live), mix(uint64(rev), uint64(compacted)))
}

// Odd constants with mixed bits: the first digits of the fractions of √2, √3,
// √5 and √7 in hexadecimal.
const (
	seedA       = 0x6a09e667f3bcc909
	seedB       = 0xbb67ae8584caa73b
	seedC       = 0x3c6ef372fe94f82b
	seedCompact = 0xa54ff53a5f1d36f1
)

// mix hashes two words into one, using a 128-bit product. The words are first XORed with different seeds, so the
// result doesn't degenerate when one word is zero or the two are equal.
func mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a^seedA, b^seedB)
	return hi ^ lo ^ bits.RotateLeft64(a, 32) ^ seedC
}

// sumRecord hashes a record's logical fields. The hash is not cryptographic: it detects faults, not tampering.
func sumRecord(r *record) uint64 { return sumBytes(sumHead(r), r.value) }

// sumHead hashes a record without its value.
func sumHead(r *record) uint64 {
	h := mix(uint64(r.rev.Main), uint64(r.rev.Sub))
	h = mix(h, mix(uint64(r.create), uint64(r.version)))
	h = mix(h, uint64(r.lease))
	return sumBytes(h, r.key)
}

// sumBytes mixes the length and the bytes of b into the hash h, and returns the new hash.
func sumBytes(h uint64, b []byte) uint64 { return sumWords(mix(h, uint64(len(b))), b) }

// sumWords mixes b into h, eight bytes at a time. The last word is padded with zeros.
func sumWords(h uint64, b []byte) uint64 {
	x := h ^ seedA
	for ; len(b) >= 8; b = b[8:] {
		x = mixSeeded(x, binary.LittleEndian.Uint64(b))
	}
	if len(b) > 0 {
		var last [8]byte
		copy(last[:], b)
		x = mixSeeded(x, binary.LittleEndian.Uint64(last[:]))
	}
	return x ^ seedA
}

// sumTwo returns sumBytes(g, a) and sumBytes(h, b). A single sum leaves the CPU partly idle, because each step waits
// for the previous multiplication. Two interleaved sums therefore take about as long as one.
func sumTwo(g uint64, a []byte, h uint64, b []byte) (uint64, uint64) {
	x, y := mix(g, uint64(len(a)))^seedA, mix(h, uint64(len(b)))^seedA
	common := min(len(a), len(b)) &^ 7
	x, y = mixTwo(x, a[:common], y, b)
	return sumWords(x^seedA, a[common:]), sumWords(y^seedA, b[common:])
}

// mixTwo mixes the whole words of a into x, and as many words of b into y. Inside sumTwo, this loop would run out of
// registers on amd64.
//
//go:noinline
func mixTwo(x uint64, a []byte, y uint64, b []byte) (uint64, uint64) {
	a, b = a[:len(a):len(a)], b[:len(a):len(a)] // one bound for both slices
	for i := 0; i < len(a)-7; i += 8 {
		x = mixSeeded(x, binary.LittleEndian.Uint64(a[i:i+8]))
		y = mixSeeded(y, binary.LittleEndian.Uint64(b[i:i+8]))
	}
	return x, y
}

// mixSeeded returns mix(x^seedA, word)^seedA, but is faster in a loop that feeds each result into the next call.
// The constants are combined in advance, so only one XOR has to run between one multiplication and the next.
func mixSeeded(x, word uint64) uint64 {
	hi, lo := bits.Mul64(x, word^seedB)
	return hi ^ (lo ^ (bits.RotateLeft64(x, 32) ^ foldedSeeds))
}

// foldedSeeds is the combination of the constants that mixSeeded XORs into its result. It never changes, but is
// declared as a variable: the compiler would move an XOR with a constant to after the multiplication, which
// lengthens the chain of dependent instructions.
var foldedSeeds = bits.RotateLeft64(seedA, 32) ^ seedC ^ seedA

// Hash returns the state hash. It is equal on replicas that have applied the same commands, regardless
// of the progress of physical compaction.
func (s *Store) Hash() uint64 { return s.state.sum(s.rev, s.compacted) }
