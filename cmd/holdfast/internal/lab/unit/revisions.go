package unit

import (
	"fmt"

	"github.com/holdfast-db/holdfast/mvcc"
)

// attachments implements mvcc.Leases. It maps each key to its lease.
type attachments map[string]int64

func (attachments) Exists(int64) bool             { return true }
func (a attachments) Attach(id int64, key []byte) { a[string(key)] = id }

func (a attachments) Detach(id int64, key []byte) {
	if a[string(key)] == id {
		delete(a, string(key))
	}
}

// store is an mvcc.Store with its leases.
type store struct {
	*mvcc.Store
	leases attachments
}

func newStore() store { return store{mvcc.NewStore(mvcc.Options{}), attachments{}} }

func putRequest(key, value string) *mvcc.PutRequest {
	return &mvcc.PutRequest{Key: []byte(key), Value: []byte(value)}
}

func (s store) put(request *mvcc.PutRequest) *mvcc.PutResult {
	result, err := s.Put(request, s.leases)
	must(err)
	require(result != nil, "a put returned no result, so the client gets no response")
	return result
}

func (s store) delete(key string) {
	_, err := s.DeleteRange(&mvcc.DeleteRangeRequest{Key: []byte(key)}, s.leases)
	must(err)
}

// get describes a key at a revision; 0 is the current revision.
func (s store) get(key string, rev int64) string {
	result, err := s.Range(&mvcc.RangeRequest{Key: []byte(key), Revision: rev})
	switch {
	case err != nil:
		return fmt.Sprintf("the error %q", err)
	case len(result.KVs) == 0:
		return describe(nil)
	}
	return describe(&result.KVs[0])
}

func describe(kv *mvcc.KeyValue) string {
	if kv == nil {
		return "nothing"
	}
	return keyVersion(string(kv.Value), kv.Version, kv.CreateRevision, kv.Lease)
}

func keyVersion(value string, version, create, lease int64) string {
	return fmt.Sprintf("%q (version %d, create revision %d, lease %d)", value, version, create, lease)
}

func versions() {
	s := newStore()
	for i, key := range []string{"a", "b", "a", "", "a"} {
		rev := int64(i + 2)
		if key == "" {
			s.delete("a")
			continue
		}
		got := s.put(putRequest(key, fmt.Sprint(key, rev))).Revision
		forbid(got != rev || s.Revision() != rev, "a put that must create revision %d returned revision %d and left the store at revision %d, so clients order their writes wrongly", rev, got, s.Revision())
	}
	first := keyVersion("a2", 1, 2, 0)
	for i, want := range []string{"nothing", first, first, keyVersion("a4", 2, 2, 0), "nothing", keyVersion("a6", 1, 6, 0)} {
		got := s.get("a", int64(i+1))
		forbid(got != want, "in the handout's example, a read of a at revision %d returned %s instead of %s", i+1, got, want)
	}
}

func transactions() {
	s := newStore()
	run := func(ops ...mvcc.Op) *mvcc.TxnResult {
		result, err := s.Txn(&mvcc.TxnRequest{Success: ops}, s.leases)
		must(err)
		return result
	}
	read := mvcc.Op{Range: &mvcc.RangeRequest{Key: []byte("a")}}
	result := run(read, mvcc.Op{Put: putRequest("a", "1")}, read, mvcc.Op{Put: putRequest("b", "1")})
	forbid(s.Revision() != 2, "a transaction with two puts took the store from revision 1 to %d instead of 2, so its writes are not visible together", s.Revision())
	forbid(result.Ops[0].Range.Revision != 1, "a read before a transaction's first write reported a revision that did not exist yet")
	forbid(len(result.Ops[2].Range.KVs) == 0, "a read in a transaction missed the transaction's own write")
	s.delete("absent")
	forbid(s.Revision() != 2, "a delete of an absent key created a revision, so clients see a change that never happened")
}

func putOptions() {
	s := newStore()
	previous := "nothing"
	for _, c := range []struct {
		name    string
		request mvcc.PutRequest
		lease   int64
		want    string
	}{
		{"a first put with lease 7", mvcc.PutRequest{Value: []byte("1"), Lease: 7}, 7, keyVersion("1", 1, 2, 7)},
		{"a put with IgnoreValue and lease 8", mvcc.PutRequest{IgnoreValue: true, Lease: 8}, 8, keyVersion("1", 2, 2, 8)},
		{"a put with IgnoreLease", mvcc.PutRequest{Value: []byte("2"), IgnoreLease: true}, 8, keyVersion("2", 3, 2, 8)},
		{"a put without a lease", mvcc.PutRequest{Value: []byte("3")}, 0, keyVersion("3", 4, 2, 0)},
	} {
		c.request.Key, c.request.PrevKV = []byte("a"), true
		prev, got := describe(s.put(&c.request).Prev), s.get("a", 0)
		forbid(got != c.want, "after %s, a read returned %s instead of %s", c.name, got, c.want)
		forbid(prev != previous, "%s returned %s as the previous value instead of %s", c.name, prev, previous)
		forbid(s.leases["a"] != c.lease, "after %s, the key was not attached to exactly its own lease, so an expiry deletes the wrong keys", c.name)
		previous = got
	}
	require(s.put(putRequest("a", "4")).Prev == nil, "a put without PrevKV returned the previous value, which the client may not be permitted to read")
	s.delete("a")
	prev := s.put(&mvcc.PutRequest{Key: []byte("a"), PrevKV: true}).Prev
	forbid(prev != nil, "a put of a deleted key returned %s as the previous value", describe(prev))
}
