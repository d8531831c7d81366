package interchange

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// timedFile is a database in which revision n has written the key timedKey(n).
type timedFile struct {
	path  string
	want  map[string]mvcc.Attribution // by key
	since mvcc.TimeMark
	last  int64
}

const untimedRevisions = 5

func timedKey(revision int64) string { return fmt.Sprint("key ", revision) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeTimed(t testing.TB, last int64) timedFile {
	t.Helper()
	f := timedFile{path: filepath.Join(t.TempDir(), "db"), want: map[string]mvcc.Attribution{}, last: last}
	users, err := auth.Restore(1, 0, nil, nil)
	must(t, err)
	in := &state.Import{Store: mvcc.NewStore(mvcc.Options{ChunkBytes: 10_000}), Auth: users}
	for revision := int64(2); revision <= last; revision++ {
		var a mvcc.Attribution
		if revision > untimedRevisions {
			a = []mvcc.Attribution{{User: "alice"}, {}, {Lease: -revision}, {User: fmt.Sprint("user ", revision%7)}}[revision%4]
			a.Time = 1_800_000_000_000 + revision - revision%5*3 // the clock also goes back
		}
		in.Store.SetAttribution(a)
		_, err := in.Store.Put(&mvcc.PutRequest{Key: []byte(timedKey(revision)), Value: []byte("value")}, nil)
		must(t, err)
		f.want[timedKey(revision)] = a
	}
	f.since = in.Store.TimedSince()
	s, err := in.Begin(30, 4, someMembers)
	must(t, err)
	must(t, Write(f.path, s.View(), nil))
	return f
}

// load returns the attributions of the file's keys, the store's mark, and the adjustments.
func (f timedFile) load(t *testing.T, o Options) (map[string]mvcc.Attribution, mvcc.TimeMark, []string) {
	t.Helper()
	in, report, err := Load(f.path, o)
	must(t, err)
	got := map[string]mvcc.Attribution{}
	for c := range in.Store.View().Changes([]byte{0}, []byte{0}, 0, mvcc.Revision{}) {
		got[string(c.KV.Key)] = c.Attribution
	}
	return got, in.Store.TimedSince(), report.Adjustments
}

// edit changes the file with bbolt, as etcd does.
func (f timedFile) edit(t *testing.T, change func(tx *bbolt.Tx) error) {
	t.Helper()
	db, err := bbolt.Open(f.path, 0o600, &bbolt.Options{NoSync: true})
	must(t, err)
	must(t, errors.Join(db.Update(change), db.Close()))
}

func rowKey(revision int64) []byte { return appendRevision(nil, mvcc.Revision{Main: revision}, false) }

func putRow(tx *bbolt.Tx, revision int64, value string) error {
	row, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(timedKey(revision)), Value: []byte(value), CreateRevision: revision, ModRevision: revision, Version: 1})
	return errors.Join(err, tx.Bucket(bucketKey).Put(rowKey(revision), row))
}

func TestAttributionsSurvive(t *testing.T) {
	for _, last := range []int64{untimedRevisions, untimedRevisions + 1, 300, untimedRevisions + blockEntries, 3 * blockEntries} {
		f := writeTimed(t, last)
		f.edit(t, func(tx *bbolt.Tx) error {
			if has := tx.Bucket(bucketAttributions) != nil; has != (last > untimedRevisions) {
				t.Errorf("%d revisions: has the bucket: %t", last, has)
			}
			return <-tx.Check()
		})
		if got, since, adjusted := f.load(t, Options{}); !maps.Equal(got, f.want) || since != f.since || adjusted != nil {
			t.Errorf("%d revisions: mark %v, want %v; adjustments %q; equal attributions: %t", last, since, f.since, adjusted, maps.Equal(got, f.want))
		}
		if got, _, _ := f.load(t, Options{Raise: 1000}); !maps.Equal(got, f.want) {
			t.Errorf("%d revisions: a raise has changed the attributions", last)
		}
	}
}

// Another program keeps the bucket while it changes the rows.
func TestStaleAttributions(t *testing.T) {
	const last = 300
	for name, c := range map[string]struct {
		change  func(tx *bbolt.Tx) error
		unknown int64 // the revision of the other program's row, or 0
	}{
		"a later write":     {func(tx *bbolt.Tx) error { return putRow(tx, last+1, "value") }, last + 1},
		"a reused revision": {func(tx *bbolt.Tx) error { return putRow(tx, last, "other") }, last},
		"later writes that a compaction has removed": {func(tx *bbolt.Tx) error { return tx.Bucket(bucketMeta).Put(nameFinished, rowKey(last+9)) }, 0},
	} {
		f := writeTimed(t, last)
		f.edit(t, c.change)
		if c.unknown != 0 {
			f.want[timedKey(c.unknown)] = mvcc.Attribution{}
		}
		if got, since, adjusted := f.load(t, Options{}); !maps.Equal(got, f.want) || since.Time != 0 || adjusted != nil {
			t.Errorf("%s: mark %v; adjustments %q; revision %d has %v", name, since, adjusted, c.unknown, got[timedKey(c.unknown)])
		}
	}
}

func TestDamagedAttributions(t *testing.T) {
	f := writeTimed(t, 2*blockEntries)
	intact, err := os.ReadFile(f.path)
	must(t, err)
	var root int
	var block []byte
	must(t, inspect(f.path, func(tx *bbolt.Tx) error {
		root = int(tx.Bucket(bucketAttributions).Root()) * pageBytes
		_, block = tx.Bucket(bucketAttributions).Cursor().First()
		block = bytes.Clone(block)
		return nil
	}))
	for name, c := range map[string]struct {
		damage func(file []byte)
		known  int
	}{
		"a bit of a time":              {func(file []byte) { file[bytes.Index(file, block)+9] ^= 1 }, blockEntries - untimedRevisions},
		"a zeroed page":                {func(file []byte) { clear(file[root : root+pageBytes]) }, 0},
		"a link to a page of the keys": {func(file []byte) { binary.NativeEndian.PutUint64(file[root+headBytes+8:], freeListAt+1) }, 0},
	} {
		damaged := bytes.Clone(intact)
		c.damage(damaged)
		must(t, os.WriteFile(f.path, damaged, 0o600))
		got, since, adjusted := f.load(t, Options{})
		known := 0
		for key, a := range got {
			if a != (mvcc.Attribution{}) {
				known++
				if a != f.want[key] {
					t.Fatalf("%s: %s has %v, want %v", name, key, a, f.want[key])
				}
			}
		}
		if len(got) != len(f.want) || known != c.known || since.Time != 0 || len(adjusted) != 1 {
			t.Errorf("%s: %d of %d keys, %d with times, want %d; mark %v; adjustments %q", name, len(got), len(f.want), known, c.known, since, adjusted)
		}
	}
}

func FuzzAttributionBlock(f *testing.F) {
	var w attributionWriter
	for _, a := range []mvcc.Attribution{{Time: 5, User: "alice"}, {Time: 3, Lease: 7}, {Time: 9, User: "alice"}} {
		must(f, w.add(rowKey(a.Time), nil, a))
	}
	f.Add(w.block)
	f.Fuzz(func(t *testing.T, entries []byte) {
		for _, a := range decodeBlock(appendChecksum(bytes.Clone(entries))) {
			if !a.Valid() {
				t.Fatalf("decoded %v, which a store refuses", a)
			}
		}
	})
}
