package datadir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// etcd up to 3.5 keeps the keys of its v2 API outside its database: in the newest file snap/TERM-INDEX.snap, and in the
// WAL's entries after that index. The file is a protobuf with these field numbers:
//
//	file       1 CRC-32C of the snapshot, 2 snapshot
//	snapshot   1 the v2 store as JSON, 2 metadata
//	metadata   2 index

// V2Keys returns the sorted keys that applications have in the v2 store beside a database at FOLDER/snap/db. The WAL is
// in walDir, or else in FOLDER/wal. Any other file has no such keys. Unreadable files are skipped, because the import
// judges the WAL by itself.
func V2Keys(database, walDir string) []string {
	folder := etcdFolderOf(database)
	if folder == "" {
		return nil
	}
	if len(etcdSegments(walDir)) == 0 {
		walDir = filepath.Join(folder, "wal")
	}
	store, index := newestV2Snapshot(filepath.Join(folder, "snap"))
	return store.keysAfter(v2EntriesAfter(walDir, index))
}

// keysAfter returns the sorted keys that etcd 3.4 or etcd 3.5 has after the entries, and leaves s unchanged. The entries
// don't show which version has applied them.
func (s *v2Store) keysAfter(entries []v2Entry) (keys []string) {
	for _, fixedTTL := range []bool{false, true} {
		store := v2Store{Root: *s.Root.clone(), fixedTTL: fixedTTL}
		for _, entry := range entries {
			store.apply(entry.request)
		}
		keys = append(keys, store.keys()...)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// newestV2Snapshot returns the store and the index of the newest intact snapshot, or an empty store and 0.
func newestV2Snapshot(dir string) (*v2Store, uint64) {
	names, _ := disk.ReadOnly{}.List(dir)
	slices.Sort(names)
	for _, name := range slices.Backward(names) {
		if !strings.HasSuffix(name, ".snap") {
			continue
		}
		content, _ := os.ReadFile(filepath.Join(dir, name)) // a failed read leaves no valid JSON
		file, _ := parseFields(content)
		snapshot, _ := parseFields(file[2].bytes)
		metadata, _ := parseFields(snapshot[2].bytes)
		var store v2Store
		if uint32(file[1].number) == crc32.Checksum(file[2].bytes, castagnoli) && json.Unmarshal(snapshot[1].bytes, &store) == nil {
			return &store, metadata[2].number
		}
	}
	return &v2Store{Root: *newV2Directory()}, 0
}

type v2Entry struct {
	index   uint64
	request []byte
}

// v2EntriesAfter returns the requests of the v2 API that follow an index in a WAL.
func v2EntriesAfter(dir string, after uint64) (entries []v2Entry) {
	w := etcdWAL{onEntry: func(index uint64, request []byte) {
		// A new leader's entry replaces the entries from its index on.
		kept, _ := slices.BinarySearchFunc(entries, index, func(e v2Entry, index uint64) int { return cmp.Compare(e.index, index) })
		entries = entries[:kept]
		if f, _ := parseFields(request); index > after && slices.Contains(v2Methods, string(f[v2Method].bytes)) {
			entries = append(entries, v2Entry{index, bytes.Clone(request)})
		}
	}}
	for _, name := range segmentsAfter(dir, after) {
		_ = w.scanFile(name) // ReadBacklog reports the error
	}
	return entries
}
