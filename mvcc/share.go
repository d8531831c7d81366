package mvcc

import "encoding/binary"

// sharedWasteMax is the number of other bytes that a shared value may keep in memory.
const sharedWasteMax = 2 << 10

// ShareValues declares that the values of the following puts lie in one allocation of the given size, and that the
// caller never modifies that allocation. If such a value is at least as large as a chunk ([Options]) and fills all but
// 2 KiB of the allocation, the store keeps a reference to the value instead of a copy. Results are the same either way.
//
// The declaration holds until the next call. A size of 0 restores the default, under which the store copies every value.
func (s *Store) ShareValues(allocationBytes int) { s.log.sharedBytes = allocationBytes }

// shares reports whether the history should refer to a new value instead of copying the value.
func (h *history) shares(value []byte) bool {
	return len(value) >= h.chunkBytes && len(value) <= h.sharedBytes && h.sharedBytes-len(value) <= sharedWasteMax
}

// newSharedChunk returns a full chunk whose only record is r, and the record's location. The chunk refers to r's value.
func newSharedChunk(r *record) (*chunk, version) {
	data := binary.AppendUvarint(make([]byte, 0, r.sizeMax()-len(r.value)), uint64(len(r.key)))
	keyAt := len(data)
	c := &chunk{data: r.appendTail(append(data, r.key...)), shared: r.value, first: r.rev, last: r.rev}
	c.used, c.live = c.size(), c.size()
	return c, newVersion(c, keyAt, r)
}
