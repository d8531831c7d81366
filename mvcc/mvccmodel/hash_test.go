package mvccmodel

import (
	"bytes"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/mvcc"
)

// TestRecordIsProtobuf compares records with etcd's own type and codec.
func TestRecordIsProtobuf(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := Change{KeyValue: mvcc.KeyValue{
			Key: rapid.SliceOf(rapid.Byte()).Draw(t, "key"), Value: rapid.SliceOf(rapid.Byte()).Draw(t, "value"),
			CreateRevision: rapid.Int64().Draw(t, "create"), ModRevision: rapid.Int64().Draw(t, "mod"),
			Version: rapid.Int64Range(0, 3).Draw(t, "version"), Lease: rapid.Int64().Draw(t, "lease"),
		}}
		pb := &mvccpb.KeyValue{Key: c.Key}
		if !c.Deleted() {
			pb = &mvccpb.KeyValue{Key: c.Key, Value: c.Value, CreateRevision: c.CreateRevision, ModRevision: c.ModRevision,
				Version: c.Version, Lease: c.Lease}
		}
		want, err := proto.MarshalOptions{Deterministic: true}.Marshal(pb)
		if _, got := c.record(nil, nil); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%+v: %x, want %x (%v)", c, got, want, err)
		}
	})
}
