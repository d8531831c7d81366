package feed

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/holdfast-db/holdfast/raft"
)

// ErrMalformed means that a message or a list of entries can't be decoded.
var ErrMalformed = errors.New("malformed data")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendFixed appends the fields of a fixed-size struct in order, little-endian and without padding.
func AppendFixed(dst []byte, v any) []byte {
	dst, err := binary.Append(dst, binary.LittleEndian, v)
	if err != nil {
		panic(err) // the type has no fixed size
	}
	return dst
}

// CutFixed decodes the output of AppendFixed into v, and returns the remaining bytes.
func CutFixed(data []byte, v any) (rest []byte, err error) {
	n, err := binary.Decode(data, binary.LittleEndian, v)
	if err != nil {
		return nil, ErrMalformed
	}
	return data[n:], nil
}

// AppendEntries appends a count, and then the term, type, length and data of each entry. All numbers are uvarints.
func AppendEntries(dst []byte, entries []raft.Entry) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(entries)))
	for _, e := range entries {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(e.Term)), uint64(e.Type))
		dst = append(binary.AppendUvarint(dst, uint64(len(e.Data))), e.Data...)
	}
	return dst
}

// EntriesMax bounds the number of entries in a response.
const EntriesMax = 1 << 16

// CutEntries decodes the output of AppendEntries, given the index of the last entry. The entries alias data.
func CutEntries(data []byte, last uint64) (entries []raft.Entry, rest []byte, err error) {
	number := func() uint64 {
		v, n := binary.Uvarint(data)
		if n <= 0 {
			err = ErrMalformed
			return 0
		}
		data = data[n:]
		return v
	}
	count := number()
	if count > min(last, EntriesMax, uint64(len(data))) {
		return nil, nil, ErrMalformed
	}
	entries = make([]raft.Entry, count)
	for i := range count {
		term, kind, size := number(), number(), number()
		if err != nil || kind > uint64(raft.EntryConfig) || size > uint64(len(data)) {
			return nil, nil, ErrMalformed
		}
		entries[i] = raft.Entry{Index: raft.Index(last - count + 1 + i), Term: raft.Term(term), Type: raft.EntryType(kind), Data: data[:size:size]}
		data = data[size:]
	}
	return entries, data, err
}

// Encode returns the status, the entries, the part of the base, and a CRC-32C of all three.
func (r *Response) Encode() []byte {
	size := 128 + len(r.Base)
	for _, e := range r.Entries {
		size += 8 + len(e.Data)
	}
	data := append(AppendEntries(AppendFixed(make([]byte, 0, size), &r.Status), r.Entries), r.Base...)
	return binary.LittleEndian.AppendUint32(data, crc32.Checksum(data, castagnoli))
}

// DecodeResponse decodes the output of Encode. The result aliases data.
func DecodeResponse(data []byte) (r Response, err error) {
	end := len(data) - crc32.Size
	if end < 0 || crc32.Checksum(data[:end], castagnoli) != binary.LittleEndian.Uint32(data[end:]) {
		return r, errors.New("the response was damaged in transit")
	}
	if data, err = CutFixed(data[:end], &r.Status); err != nil || r.Relation > Foreign {
		return r, ErrMalformed
	}
	r.Entries, r.Base, err = CutEntries(data, r.End.Index)
	return r, err
}
