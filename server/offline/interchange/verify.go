package interchange

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"

	"go.etcd.io/bbolt"
)

// Summary holds the counts of a file that Verify has read.
type Summary struct {
	Revision int64
	Versions int64 // of all keys, deleted ones included
	Bytes    int64 // of the file
}

// Verify reads a snapshot file as `etcdctl snapshot save` writes it: its SHA-256, its pages and
// each row. It needs little memory, whatever the file's size.
func Verify(path string) (s Summary, err error) {
	if s.Bytes, err = verifyDigest(path); err != nil {
		return s, err
	}
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return s, fmt.Errorf("%w: %w", ErrBadFile, err)
	}
	err = db.View(func(tx *bbolt.Tx) error {
		if tx.Bucket(bucketKey) == nil || tx.Bucket(bucketMeta) == nil {
			return fmt.Errorf("%w: no bucket \"key\" or no bucket \"meta\"", ErrBadFile)
		}
		l := outline{last: 1}
		if err := errors.Join(l.readCompacted(tx), l.findLast(tx, 0)); err != nil {
			return err
		}
		s.Revision = l.last
		return eachVersion(tx, func(k, v []byte) error {
			_, _, _, err := decodeRow(k, v)
			s.Versions++
			return err
		})
	})
	return s, errors.Join(err, db.Close())
}

// verifyDigest compares the SHA-256 at a file's end, and checks the pages before it.
func verifyDigest(path string) (size int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}
	size = info.Size() - sha256.Size
	if size <= 0 || size%sectorBytes != 0 {
		return info.Size(), fmt.Errorf("%w: %s has %d bytes and no SHA-256 trailer", ErrBadFile, path, info.Size())
	}
	if err := compareDigest(file, size, path); err != nil {
		return info.Size(), err
	}
	return info.Size(), checkPages(file, size)
}
