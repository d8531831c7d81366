package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// walRecord is a record of etcd's WAL, without its CRC.
type walRecord struct {
	kind uint64
	data []byte
}

// message encodes numbers as the fields 1, 2 and so on, followed by one field of bytes.
func message(data []byte, numbers ...uint64) (b []byte) {
	for i, n := range numbers {
		b = protowire.AppendVarint(protowire.AppendTag(b, protowire.Number(i+1), protowire.VarintType), n)
	}
	return protowire.AppendBytes(protowire.AppendTag(b, protowire.Number(len(numbers)+1), protowire.BytesType), data)
}

func entry(index uint64, request *pb.InternalRaftRequest) walRecord {
	data, _ := proto.Marshal(request)
	return walRecord{recordEntry, message(data, entryRequest, 2, index)}
}

func put(index uint64) walRecord { return entry(index, &pb.InternalRaftRequest{Put: &pb.PutRequest{}}) }

func commit(index uint64) walRecord { return walRecord{recordState, message(nil, 2, 0, index)} }

func segmentOf(records ...walRecord) (segment []byte) {
	var crc uint32
	for _, r := range records {
		crc = crc32.Update(crc, castagnoli, r.data)
		frame := message(r.data, r.kind, uint64(crc))
		segment = append(binary.LittleEndian.AppendUint64(segment, uint64(len(frame))), frame...)
	}
	return segment
}

// writeFolder creates a member folder whose database has applied entry 10, and returns the open database.
func writeFolder(t *testing.T, version string, files map[string][]byte) *bbolt.DB {
	folder := t.TempDir()
	for _, dir := range []string{"snap", "wal", "separate"} {
		if err := os.Mkdir(filepath.Join(folder, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	db, err := bbolt.Open(filepath.Join(folder, "snap", "db"), 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	err = db.Update(func(tx *bbolt.Tx) error {
		meta, _ := tx.CreateBucket([]byte("meta"))
		cluster, _ := tx.CreateBucket([]byte("cluster"))
		return errors.Join(meta.Put([]byte("consistent_index"), binary.BigEndian.AppendUint64(nil, 10)), cluster.Put([]byte("clusterVersion"), []byte(version)))
	})
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(folder, name), content, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return db
}

func TestReadBacklog(t *testing.T) {
	type files = map[string][]byte
	only := func(records ...walRecord) files { return files{firstSegment: segmentOf(records...)} }
	from := func(index int) string { return fmt.Sprintf("wal/%016x-%016x.wal", index, index) }
	lost, login := segmentOf(put(10), put(11), commit(11)), &pb.InternalRaftRequest{Authenticate: &pb.InternalAuthenticateRequest{}}
	v2 := walRecord{recordEntry, message(slices.Concat(message([]byte("PUT"), 7), []byte("\x22\x01v")), entryRequest, 2, 13)}
	for name, c := range map[string]struct {
		version string
		files   files
		want    Backlog
	}{
		"no WAL":                 {"3.7.0", nil, Backlog{Unread: ErrNoWAL}},
		"all applied":            {"3.7.0", only(put(9), put(10), commit(10)), Backlog{}},
		"commit index lags":      {"3.7.0", only(put(9), put(10), commit(8), put(11)), Backlog{Uncertain: 1}},
		"tail after a crash":     {"3.7.0", files{firstSegment: segmentOf(put(11), commit(10)), "wal/1.tmp": nil}, Backlog{Missing: 1}},
		"complete after a crash": {"3.7.0", files{firstSegment: segmentOf(put(10), commit(9)), "wal/0.tmp": nil}, Backlog{}},
		"committed":              {"3.7.0", only(put(10), put(11), put(12), commit(12), put(13)), Backlog{Missing: 2, Uncertain: 1}},
		"no writes":              {"3.7.0", only(entry(11, nil), entry(12, login), v2, commit(13)), Backlog{}},
		"replaced by a leader":   {"3.7.0", only(put(11), put(12), entry(11, nil), commit(11)), Backlog{}},
		"snapshot of a leader":   {"3.7.0", only(put(10), walRecord{recordSnapshot, message(nil, 50, 2)}, commit(50)), Backlog{Missing: 1}},
		"in an earlier segment":  {"3.7.0", files{from(0): {1}, from(10): lost, from(12): segmentOf(commit(11))}, Backlog{Missing: 1}},
		"separate WAL":           {"3.7.0", files{"separate/" + filepath.Base(firstSegment): lost}, Backlog{Missing: 1}},
		"torn":                   {"3.7.0", files{firstSegment: lost[:len(lost)-1]}, Backlog{Uncertain: 1, Unread: errDamagedWAL}},
		"3.4 after a clean stop": {"3.4.0", files{firstSegment: lost}, Backlog{Uncertain: 1}},
		"3.4 after a crash":      {"3.4.0", files{firstSegment: lost, "wal/0.tmp": nil}, Backlog{Missing: 1}},
	} {
		db := writeFolder(t, c.version, c.files)
		path := db.Path()
		db.Close()
		got := ReadBacklog(path, filepath.Join(path, "..", "..", "separate"))
		if got.Missing != c.want.Missing || got.Uncertain != c.want.Uncertain || got.Running || !errors.Is(got.Unread, c.want.Unread) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestBacklogFollowsPaths(t *testing.T) {
	db := writeFolder(t, "3.7.0", map[string][]byte{firstSegment: segmentOf(put(11), commit(11))})
	path, link := db.Path(), filepath.Join(t.TempDir(), "link")
	if got := ReadBacklog(path, ""); got != (Backlog{Running: true}) {
		t.Errorf("while the database is open: %+v", got)
	}
	if err := errors.Join(db.Close(), os.Symlink(path, link)); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Dir(path))
	for _, name := range []string{"db", link} {
		if got := ReadBacklog(name, ""); got != (Backlog{Missing: 1}) {
			t.Errorf("%s: %+v, want one committed write", name, got)
		}
	}
}
