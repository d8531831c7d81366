package interchange

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	"pgregory.net/rapid"
)

// writeTree writes a database with one bucket.
func writeTree(path string, rows map[string]string) error {
	var tree, pages uint64
	for range 2 {
		file, err := os.Create(path)
		if err != nil {
			return err
		}
		to := &pageWriter{emit: func(b []byte) error { _, err := file.Write(b); return err }}
		for tx := range uint64(2) {
			_, err = to.add(metaPage, 0, appendRoot(nil, tree, freeListAt, pages, tx), nil)
		}
		_, err2 := to.add(freeListPage, 0, nil, nil)
		bucket, buckets := treeWriter{to: to}, treeWriter{to: to}
		for _, k := range slices.Sorted(maps.Keys(rows)) {
			err = errors.Join(err, bucket.put(0, []byte(k), []byte(rows[k])))
		}
		value, err3 := bucket.bucket()
		err4 := buckets.put(bucketLeaf, bucketKey, value)
		top, err5 := buckets.end()
		tree, pages = top, to.next
		if err := errors.Join(err, err2, err3, err4, err5, to.flush(), file.Close()); err != nil {
			return err
		}
	}
	return nil
}

// checkRowsOf opens a database with bbolt, which must find no fault, and compares its rows.
func checkRowsOf(t testing.TB, db *bbolt.DB, bucket []byte, want map[string]string) {
	t.Helper()
	err := db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Errorf("bbolt finds: %v", err)
		}
		got := map[string]string{}
		if err := tx.Bucket(bucket).ForEach(func(k, v []byte) error { got[string(k)] = string(v); return nil }); err != nil {
			return err
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("%d rows, want %d", len(got), len(want))
		}
		for k, v := range want {
			if string(tx.Bucket(bucket).Get([]byte(k))) != v {
				return fmt.Errorf("row %q isn't found", k)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Rows of any sizes make a database that bbolt reads, finds no fault in, and can change.
func TestTreeIsBbolts(t *testing.T) {
	dir, n := t.TempDir(), 0
	rapid.Check(t, func(r *rapid.T) {
		n++
		path := filepath.Join(dir, fmt.Sprint(n))
		defer os.Remove(path)
		rows := map[string]string{}
		keyMax := rapid.SampledFrom([]int{3, 18, 400, 5000, bbolt.MaxKeySize}).Draw(r, "key bytes")
		valueMax := rapid.SampledFrom([]int{0, 30, 300, 4100, 70_000}).Draw(r, "value bytes")
		count := rapid.IntRange(0, min(3000, 4<<20/(keyMax+valueMax))).Draw(r, "rows")
		size := rapid.Uint64().Draw(r, "sizes")
		for i := range count {
			size = size*6364136223846793005 + 1442695040888963407
			key := binary.BigEndian.AppendUint16(nil, uint16(i))
			key = append(key, bytes.Repeat([]byte{'k'}, int(size>>33)%(keyMax-1))...)
			rows[string(key)] = string(bytes.Repeat([]byte{byte(i)}, int(size>>13)%(valueMax+1)))
		}
		if err := writeTree(path, rows); err != nil {
			r.Fatal(err)
		}
		file, err := os.Open(path)
		if err != nil {
			r.Fatal(err)
		}
		info, _ := file.Stat()
		if err := errors.Join(checkPages(file, info.Size()), file.Close()); err != nil {
			r.Fatal(err)
		}
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
		if err != nil {
			r.Fatal(err)
		}
		defer db.Close()
		checkRowsOf(t, db, bucketKey, rows)
		// Deletions in any place join pages, down to an empty bucket.
		for len(rows) > 0 && !t.Failed() {
			from := rapid.IntRange(0, len(rows)-1).Draw(r, "from")
			some := slices.Sorted(maps.Keys(rows))[from:]
			some = some[:min(len(some), rapid.IntRange(1, 1+len(rows)).Draw(r, "deleted"))]
			err := db.Update(func(tx *bbolt.Tx) error {
				for _, k := range some {
					delete(rows, k)
					if err := tx.Bucket(bucketKey).Delete([]byte(k)); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil {
				r.Fatal(err)
			}
			checkRowsOf(t, db, bucketKey, rows)
		}
	})
}

// Rows that fill a page exactly, and those a byte longer.
func TestPageEdges(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	for _, count := range []int{1, 2, 3, 5} {
		for pages := range 3 {
			for off := -2; off <= 2; off++ {
				room := (pages+1)*pageBytes - headBytes - count*elementBytes + off
				rows := map[string]string{}
				for i := range count {
					rows[string(rune('a'+i))] = string(make([]byte, room/count-1))
				}
				if err := writeTree(path, rows); err != nil {
					t.Fatal(err)
				}
				db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
				if err != nil {
					t.Fatal(err)
				}
				checkRowsOf(t, db, bucketKey, rows)
				if err := db.Close(); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

// What bbolt would refuse to store is refused, and so are rows out of order.
func TestTreeRefuses(t *testing.T) {
	for name, key := range map[string][]byte{"no key": nil, "long": make([]byte, bbolt.MaxKeySize+1), "same": []byte("k"), "below": []byte("a")} {
		w := treeWriter{to: &pageWriter{emit: func([]byte) error { return nil }}}
		if err := w.put(0, []byte("k"), nil); err != nil {
			t.Fatal(err)
		}
		if err := w.put(0, key, nil); err == nil {
			t.Errorf("%s: taken", name)
		}
	}
}
