package backup

import (
	"bytes"
	"encoding/binary"
	"errors"

	"go.etcd.io/bbolt"
)

// succession is the relation between two snapshot files' histories, as far as their contents show it.
type succession int

const (
	// contradicts means that the newer file can't have developed from the older file.
	contradicts succession = iota
	// mayContinue means that the files agree, but the newer file lacks compacted versions, or has changed users or roles.
	mayContinue
	// contains means that the newer file has every version of every key, every user and every role of the older file.
	contains
)

// compareFiles requires files that have passed interchange.Verify. It needs little memory, whatever their sizes.
func compareFiles(older, newer string) (s succession, err error) {
	err = viewFile(older, func(a *bbolt.Tx) error {
		return viewFile(newer, func(b *bbolt.Tx) error {
			s = compareDatabases(a, b)
			return nil
		})
	})
	return s, err
}

func viewFile(path string, read func(*bbolt.Tx) error) error {
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	return errors.Join(db.View(read), db.Close())
}

// progress has the numbers of a database that never decrease within a history.
type progress struct {
	revision, compacted, authRevision, index uint64
	compacting                               bool // etcd has yet to remove some compacted versions
}

func progressOf(tx *bbolt.Tx) progress {
	get := func(bucket, key string) uint64 { return leadingNumber(valueOf(tx, []byte(bucket), []byte(key))) }
	scheduled, finished := get("meta", "scheduledCompactRev"), get("meta", "finishedCompactRev")
	last, _ := tx.Bucket([]byte("key")).Cursor().Last()
	return progress{
		revision: max(leadingNumber(last), scheduled, finished), compacted: max(scheduled, finished), compacting: scheduled > finished,
		authRevision: get("auth", "authRevision"), index: get("meta", "consistent_index"),
	}
}

// revisionOf returns the revision of a snapshot file, or 0 if this process can't map or read the database.
func revisionOf(path string) (revision int64) {
	_ = viewFile(path, func(tx *bbolt.Tx) error {
		if tx.Bucket([]byte("key")) != nil {
			revision = max(1, int64(progressOf(tx).revision))
		}
		return nil
	})
	return revision
}

func compareDatabases(older, newer *bbolt.Tx) succession {
	a, b := progressOf(older), progressOf(newer)
	// etcd doesn't store the index of every entry, so only a later write must have a later index.
	if b.revision < a.revision || b.compacted < a.compacted || b.authRevision < a.authRevision || b.revision > a.revision && b.index < a.index {
		return contradicts
	}
	s := compareVersions(older.Bucket([]byte("key")).Cursor(), newer.Bucket([]byte("key")).Cursor(), a, b)
	if !hasRows(newer, older, "authUsers") || !hasRows(newer, older, "authRoles") {
		return min(s, mayContinue)
	}
	return s
}

// compareVersions merges the rows of two databases, which are in the order of their revisions. Within a history, a
// revision always has the same rows, and only a compaction removes rows.
func compareVersions(older, newer *bbolt.Cursor, a, b progress) succession {
	result := contains
	oldKey, oldValue := older.First()
	newKey, newValue := newer.First()
	for oldKey != nil || newKey != nil {
		switch order := bytes.Compare(oldKey, newKey); {
		case order == 0:
			if !bytes.Equal(oldValue, newValue) {
				return contradicts
			}
			oldKey, oldValue = older.Next()
			newKey, newValue = newer.Next()
		case newKey == nil || oldKey != nil && order < 0:
			if leadingNumber(oldKey) > b.compacted {
				return contradicts
			}
			result = mayContinue
			oldKey, oldValue = older.Next()
		default:
			if !mayHaveGained(newKey, newValue, a, b) {
				return contradicts
			}
			newKey, newValue = newer.Next()
		}
	}
	return result
}

// mayHaveGained reports whether a row that only the newer database has is possible within one history.
func mayHaveGained(key, value []byte, a, b progress) bool {
	if len(value) == 0 { // the row marks a raise of the revision, which follows a restore or a revert of the disks
		return false
	}
	revision := leadingNumber(key)
	if revision > a.revision {
		return true
	}
	// Members finish a compaction at different times, and etcd's releases differ in the tombstones that they keep.
	return revision <= a.compacted && (b.compacting || len(key) == tombstoneKeyBytes)
}

// hasRows reports whether tx has all rows that a bucket of other has.
func hasRows(tx, other *bbolt.Tx, bucket string) bool {
	b := other.Bucket([]byte(bucket))
	if b == nil {
		return true
	}
	rows := b.Cursor()
	for key, value := rows.First(); key != nil; key, value = rows.Next() {
		if !bytes.Equal(value, valueOf(tx, []byte(bucket), key)) {
			return false
		}
	}
	return true
}

func valueOf(tx *bbolt.Tx, bucket, key []byte) []byte {
	if b := tx.Bucket(bucket); b != nil {
		return b.Get(key)
	}
	return nil
}

// leadingNumber decodes a number or the main part of a revision. It returns 0 for a missing row.
func leadingNumber(b []byte) uint64 {
	if len(b) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}
