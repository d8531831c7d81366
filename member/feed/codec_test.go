package feed

import (
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

var sample = Response{Status: Status{End: Position{Index: 9, Term: 2}, Current: true}, Base: AppendRecord(nil, "kv", []byte("record")),
	Entries: []raft.Entry{{Index: 8, Term: 1, Type: raft.EntryCommand, Data: []byte("data")}, {Index: 9, Term: 2, Data: []byte{}}}}

func TestResponseIsChecksummed(t *testing.T) {
	if got, err := DecodeResponse(sample.Encode()); err != nil || !reflect.DeepEqual(got, sample) {
		t.Fatalf("%+v, %v", got, err)
	}
	for i := range sample.Encode() {
		data := sample.Encode()
		data[i]++
		if _, err := DecodeResponse(data); err == nil {
			t.Errorf("a change of byte %d is accepted", i)
		}
	}
}

func FuzzResponse(f *testing.F) {
	f.Add(sample.Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := DecodeResponse(binary.LittleEndian.AppendUint32(data[:len(data):len(data)], crc32.Checksum(data, castagnoli)))
		if err != nil {
			return
		}
		CutRecord(r.Base)
		if again, err := DecodeResponse(r.Encode()); err != nil || !reflect.DeepEqual(again, r) {
			t.Errorf("%+v became %+v, %v", r, again, err)
		}
	})
}
