// Package statehash computes the hashes by which members compare their replicated
// state. They find bugs and bad disks; they don't protect against an adversary, so
// a 64-bit mixer and FNV-1a over bytes are enough, and need no dependency.
//
// Snapshots store these hashes, and members of different releases compare them:
// the values must never change.
package statehash

// Sum is a hash of the values added so far, in their order.
type Sum uint64

const (
	fnvOffset uint64 = 14695981039346656037
	fnvPrime  uint64 = 1099511628211
)

// Add adds a number (with the finalizer of SplitMix64).
func (s Sum) Add(v uint64) Sum {
	h := uint64(s)
	h ^= v + 0x9e3779b97f4a7c15 + h<<6 + h>>2
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return Sum(h ^ h>>31)
}

// AddBytes adds the length of b and its bytes.
func (s Sum) AddBytes(b []byte) Sum { return addBytes(s, b) }

// AddString adds text as AddBytes adds its bytes.
func (s Sum) AddString(text string) Sum { return addBytes(s, text) }

func addBytes[T []byte | string](s Sum, b T) Sum {
	f := fnvOffset
	for i := range len(b) {
		f = (f ^ uint64(b[i])) * fnvPrime
	}
	return s.Add(uint64(len(b))).Add(f)
}
