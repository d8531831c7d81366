package interchange

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Database is one in etcd's format with the content of a view. Its pages are made in their order while it is read, in
// little memory and without a file.
//
// A database begins with the place of its root and its size, which are known at the end. So its pages are counted first,
// which needs no values.
type Database struct {
	small map[string]table
	view  *state.View
	rows  *mvcc.Rows
	// revision and timedSince are those of the view's store.
	revision   int64
	timedSince mvcc.TimeMark
	// What counting finds:
	tree, pages uint64

	next func() ([]byte, error, bool)
	stop func()
	rest []byte // of the last block
}

// Open returns the database of a view, and retains only the view's unread data. The state may change meanwhile. removed
// has the IDs of removed members.
func Open(v *state.View, removed []uint64) (*Database, error) {
	small, err := smallBuckets(v, removed)
	if err != nil {
		return nil, fmt.Errorf("interchange: %w", err)
	}
	d := &Database{small: small, view: v.WithoutKeys(), rows: v.KV.Rows(), revision: v.KV.Revision(), timedSince: v.KV.TimedSince()}
	if err := d.write(true, func([]byte) error { return nil }); err != nil {
		return nil, fmt.Errorf("interchange: %w", err)
	}
	d.rows.Consume()
	d.next, d.stop = iter.Pull2(d.blocks)
	return d, nil
}

// Size returns the number of bytes that Read will return, a multiple of the page size.
func (d *Database) Size() int64 { return int64(d.pages) * pageBytes }

// Read implements io.Reader.
func (d *Database) Read(p []byte) (int, error) {
	for len(d.rest) == 0 {
		block, err, ok := d.next()
		if !ok {
			return 0, io.EOF
		}
		if err != nil {
			return 0, fmt.Errorf("interchange: %w", err)
		}
		d.rest = block
	}
	n := copy(p, d.rest)
	d.rest = d.rest[n:]
	return n, nil
}

// Retained is how many bytes the database keeps in memory that the state has freed since the view was taken.
func (d *Database) Retained() int64 { return d.rows.Retained() }

// Close lets go of the view.
func (d *Database) Close() error {
	d.stop()
	if d.rows != nil {
		d.rows.Close()
	}
	d.view, d.rows, d.rest = nil, nil, nil
	return nil
}

var errClosed = errors.New("database closed")

// blocks yields the database in blocks, or the error that ended it.
func (d *Database) blocks(yield func([]byte, error) bool) {
	err := d.write(false, func(block []byte) error {
		if !yield(block, nil) {
			return errClosed
		}
		return nil
	})
	if err != nil && !errors.Is(err, errClosed) {
		yield(nil, err)
	}
}

// freeListAt is the page of the list of free pages, which is empty.
const freeListAt = 2

// write makes all pages. When it counts, those with keys are left out, and the roots are wrong.
func (d *Database) write(counts bool, emit func([]byte) error) error {
	to := &pageWriter{emit: emit}
	for tx := range uint64(2) {
		if _, err := to.add(metaPage, 0, appendRoot(nil, d.tree, freeListAt, d.pages, tx), nil); err != nil {
			return err
		}
	}
	if _, err := to.add(freeListPage, 0, nil, nil); err != nil {
		return err
	}
	buckets := treeWriter{to: to}
	// The rows can be read only once, so the pages of this bucket lie among those of the keys.
	attributions := attributionWriter{tree: treeWriter{to: to, counts: counts}}
	for _, name := range allBuckets {
		bucket := treeWriter{to: to, counts: counts && string(name) == string(bucketKey)}
		if err := d.fill(string(name), &bucket, &attributions); err != nil {
			return fmt.Errorf("bucket %s: %w", name, err)
		}
		value, err := bucket.bucket()
		if err == nil {
			err = buckets.put(bucketLeaf, name, value)
		}
		if err != nil {
			return err
		}
	}
	value, err := attributions.end(d.timedSince, d.revision)
	if err == nil && value != nil {
		err = buckets.put(bucketLeaf, bucketAttributions, value)
	}
	if err != nil {
		return err
	}
	tree, err := buckets.end()
	if err != nil {
		return err
	}
	d.tree, d.pages = tree, to.next
	return to.flush()
}

// fill puts the rows of a bucket in the order of their keys.
func (d *Database) fill(name string, bucket *treeWriter, attributions *attributionWriter) error {
	switch {
	case bucket.counts:
		return fillFrom(d.rows.Skip, func(keyBytes, valueBytes int) error {
			return cmp.Or(bucket.count(keyBytes, valueBytes), attributions.add(nil, nil, d.rows.Attribution()))
		})
	case name == string(bucketKey):
		return fillFrom(d.rows.Next, func(key, value []byte) error {
			if err := bucket.put(0, key, value); err != nil {
				return err
			}
			return attributions.add(key, value, d.rows.Attribution())
		})
	case name == string(bucketLease):
		return eachLease(d.view, func(key, value []byte) error { return bucket.put(0, key, value) })
	}
	for _, r := range d.small[name] {
		if err := bucket.put(0, r.key, r.value); err != nil {
			return err
		}
	}
	return nil
}

func fillFrom[T any](next func() (key, value T, ok bool), put func(key, value T) error) error {
	for key, value, ok := next(); ok; key, value, ok = next() {
		if err := put(key, value); err != nil {
			return err
		}
	}
	return nil
}

// Write makes a database from a view, at a path where there is no file. The
// state may change meanwhile. After an error the file is useless. It isn't
// synced, since it is there to be copied.
func Write(path string, v *state.View, removed []uint64) error {
	d, err := Open(v, removed)
	if err != nil {
		return err
	}
	defer d.Close()
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(file, d, make([]byte, 1<<20))
	return errors.Join(err, file.Close())
}
