package datadir

import (
	"path/filepath"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// v2Request is an entry with a request of the v2 API. The numbered fields are set to 1.
func v2Request(index uint64, method, path string, numbers ...protowire.Number) walRecord {
	return walRecord{recordEntry, message(encodeV2(method, path, numbers), entryRequest, 2, index)}
}

func encodeV2(method, path string, numbers []protowire.Number) []byte {
	request := protowire.AppendString(protowire.AppendTag(message([]byte(method), 7), v2Path, protowire.BytesType), path)
	for _, n := range numbers {
		request = protowire.AppendVarint(protowire.AppendTag(request, n, protowire.VarintType), 1)
	}
	return request
}

// The package test/migration compares with etcd's own files. These cases are hard to cause there.
func TestV2Keys(t *testing.T) {
	const segment = "/0000000000000000-0000000000000000.wal"
	wal := segmentOf(
		v2Request(1, "PUT", "/0/members/1/attributes"), v2Request(2, "PUT", "/2/users/root"),
		v2Request(3, "PUT", "/1/_hidden"), v2Request(4, "PUT", "/1/lock"), v2Request(5, "DELETE", "/1/lock", v2PrevIndex),
		v2Request(6, "PUT", "/1/replaced by a new leader"), put(6))
	for name, files := range map[string]map[string][]byte{
		"WAL in the folder": {"wal" + segment: wal},
		"separate WAL":      {"separate" + segment: wal},
		"damaged snapshot":  {"wal" + segment: wal, "snap/0000000000000001-0000000000000006.snap": []byte("damaged")},
	} {
		database := writeFolder(t, "3.4.0", files).Path()
		if got, want := V2Keys(database, filepath.Join(database, "..", "..", "separate")), []string{"/_hidden", "/lock"}; !slices.Equal(got, want) {
			t.Errorf("%s: the keys are %q, want %q", name, got, want)
		}
	}
}

// timedV2Request is a request with one time, in a field such as v2Expiration. The flags are set to 1.
func timedV2Request(method, path string, field protowire.Number, nanoseconds uint64, flags ...protowire.Number) []byte {
	request := encodeV2(method, path, flags)
	return protowire.AppendVarint(protowire.AppendTag(request, field, protowire.VarintType), nanoseconds)
}

// etcd 3.4 changes the TTL of a directory, and etcd 3.5 refuses. The directory's keys count while either version has them.
func TestV2DirectoryKeepsItsLongerTTL(t *testing.T) {
	const never, now = 0, 50
	for _, c := range []struct {
		created, updated uint64
		keys             int
	}{{never, 10, 1}, {90, 10, 1}, {10, 90, 1}, {10, never, 1}, {10, 20, 0}, {20, 10, 0}} {
		got := v2KeysAfter(
			timedV2Request("PUT", "/1/tasks", v2Expiration, c.created, v2Dir),
			timedV2Request("PUT", "/1/tasks/a", v2Expiration, never),
			timedV2Request("PUT", "/1/tasks", v2Expiration, c.updated, v2Dir, v2PrevExist),
			timedV2Request("SYNC", "", v2Time, now),
		)
		if len(got) != c.keys {
			t.Errorf("expiry at %d, then at %d: the keys are %q, want %d", c.created, c.updated, got, c.keys)
		}
	}
}

// One version has let the directory expire, so a later key doesn't expire with the other version's directory.
func TestV2KeyOutlivesDisputedDirectory(t *testing.T) {
	const never = 0
	for _, c := range []struct {
		created, updated uint64
		key              string
	}{{90, 10, "/tasks/a"}, {10, 90, "/tasks/a"}, {never, 10, "/tasks"}} {
		got := v2KeysAfter(
			timedV2Request("PUT", "/1/tasks", v2Expiration, c.created, v2Dir),
			timedV2Request("PUT", "/1/tasks", v2Expiration, c.updated, v2Dir, v2PrevExist),
			timedV2Request("SYNC", "", v2Time, 20),
			timedV2Request("PUT", "/1"+c.key, v2Expiration, never),
			timedV2Request("SYNC", "", v2Time, 100),
		)
		if len(got) != 1 || got[0] != c.key {
			t.Errorf("expiry at %d, then at %d: the keys are %q, want %s", c.created, c.updated, got, c.key)
		}
	}
}

func v2KeysAfter(requests ...[]byte) []string {
	var entries []v2Entry
	for _, request := range requests {
		entries = append(entries, v2Entry{request: request})
	}
	store := v2Store{Root: *newV2Directory()}
	return store.keysAfter(entries)
}
