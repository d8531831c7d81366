package mvcc_test

import (
	"encoding/binary"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/mvcc"
)

// checkRows compares the rows of etcd's table with the records of a snapshot,
// and reads them twice.
func checkRows(t rapid.TB, v *mvcc.View) {
	var want []string
	raised := v.Exporter().Meta().Raised
	add := func(r mvcc.Revision, mark string, kv *mvccpb.KeyValue) {
		value, err := proto.Marshal(kv)
		if err != nil {
			t.Fatal(err)
		}
		key := append(binary.BigEndian.AppendUint64(nil, uint64(r.Main)), '_')
		want = append(want, fmt.Sprintf("%x: %x", string(binary.BigEndian.AppendUint64(key, uint64(r.Sub)))+mark, value))
	}
	raise := func(until int64) {
		if raised > 0 && raised < until {
			add(mvcc.Revision{Main: raised}, "", nil)
			raised = 0
		}
	}
	if err := v.Export(func(r mvcc.Record) error {
		raise(r.Revision.Main)
		if r.Version == 0 {
			add(r.Revision, "t", &mvccpb.KeyValue{Key: r.Key})
			return nil
		}
		add(r.Revision, "", &mvccpb.KeyValue{Key: r.Key, Value: r.Value, Lease: r.Lease, Version: r.Version,
			CreateRevision: r.CreateRevision, ModRevision: r.Revision.Main})
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	raise(1 << 62)
	rows := v.Rows()
	var sizes []string
	for key, value, ok := rows.Skip(); ok; key, value, ok = rows.Skip() {
		sizes = append(sizes, fmt.Sprint(2*key, 2*value))
	}
	rows.Rewind()
	for i, row := range want {
		key, value, _ := strings.Cut(row, ": ")
		if size := fmt.Sprint(len(key), len(value)); len(sizes) != len(want) || sizes[i] != size {
			t.Fatalf("%d rows of %d are passed over; row %d has %s", len(sizes), len(want), i, size)
		}
	}
	for range 2 {
		var got []string
		for key, value, ok := rows.Next(); ok; key, value, ok = rows.Next() {
			got = append(got, fmt.Sprintf("%x: %x", key, value))
		}
		if a, b := strings.Join(got, "\n"), strings.Join(want, "\n"); a != b {
			t.Fatalf("compacted at %d:\n%s\nwant:\n%s", v.CompactRevision(), a, b)
		}
		rows.Rewind()
	}
}
