package mvcc

import "math/bits"

const (
	// bulkBytesMin is the size from which the cost of a put is almost only that of copying and hashing its value.
	bulkBytesMin = 64 << 10
	// The sample of a value consists of sampleRuns evenly spaced runs of sampleRunBytes.
	sampleRuns, sampleRunBytes = 16, 64
	// distinctMin is the number of distinct bytes from which a sample counts as incompressible. A random sample has
	// 251 on average, with a standard deviation of 2. ASCII text has at most 128.
	distinctMin = 240
)

// BulkWritten returns the total size of the bulk values that this Store has written. A bulk value is large and
// appears incompressible, so it probably takes as much space in a snapshot as in the WAL. The total never decreases.
func (s *Store) BulkWritten() int64 { return s.bulk }

// isBulk reports whether a value is large, and a sample of the value contains almost every byte, as compressed or
// encrypted data does. A repeated random pattern passes too, but a wrong guess changes only
// the time of the next snapshot.
func isBulk(value []byte) bool {
	return len(value) >= bulkBytesMin && distinctBytes(value) >= distinctMin
}

// distinctBytes returns the number of distinct bytes in the sample of a large value.
func distinctBytes(value []byte) (n int) {
	var seen [4]uint64
	for run := range sampleRuns {
		for _, b := range value[len(value)/sampleRuns*run:][:sampleRunBytes] {
			seen[b/64] |= 1 << (b % 64)
		}
	}
	for _, word := range seen {
		n += bits.OnesCount64(word)
	}
	return n
}
