package feed

import "encoding/binary"

// A base snapshot is the sequence of records that a member writes to its own snapshot files (state.Exporter). Each
// record is preceded by the name of its section. The name and the record each have a uvarint length.

// AppendRecord appends one record of a base snapshot.
func AppendRecord(dst []byte, section string, record []byte) []byte {
	dst = append(binary.AppendUvarint(dst, uint64(len(section))), section...)
	return append(binary.AppendUvarint(dst, uint64(len(record))), record...)
}

// CutRecord decodes the first record in data. ok is false if data doesn't begin with a complete record.
func CutRecord(data []byte) (section, record, rest []byte, ok bool) {
	if section, rest, ok = cutBytes(data); ok {
		record, rest, ok = cutBytes(rest)
	}
	return section, record, rest, ok
}

func cutBytes(data []byte) (field, rest []byte, ok bool) {
	size, n := binary.Uvarint(data)
	if n <= 0 || size > uint64(len(data)-n) {
		return nil, nil, false
	}
	return data[n:][:size], data[n:][size:], true
}
