// Package leveldb adapts goleveldb to package crashtest.
package leveldb

import (
	"errors"

	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"

	"github.com/holdfast-db/holdfast/course/crashtest"
)

// Open uses small buffers, tables and levels, so that a few megabytes reach every kind of compaction.
func Open(disk crashtest.Disk) (crashtest.Engine, error) {
	db, err := leveldb.Open(files{disk}, &opt.Options{
		WriteBuffer:         64 << 10,
		CompactionTableSize: 64 << 10,
		CompactionTotalSize: 32 << 10,
		BlockCacheCapacity:  1 << 20,
		// After a disk error, a compaction would sleep for seconds before each retry.
		DisableCompactionBackoff: true,
	})
	if err != nil {
		return nil, err
	}
	return engine{db}, nil
}

type engine struct{ db *leveldb.DB }

func (e engine) Commit(changes []crashtest.Change) error {
	batch := new(leveldb.Batch)
	for _, c := range changes {
		if c.Delete {
			batch.Delete([]byte(c.Key))
		} else {
			batch.Put([]byte(c.Key), c.Value)
		}
	}
	return e.db.Write(batch, &opt.WriteOptions{Sync: true})
}

func (e engine) Get(key string) ([]byte, bool, error) {
	value, err := e.db.Get([]byte(key), nil)
	if errors.Is(err, leveldb.ErrNotFound) {
		return nil, false, nil
	}
	return value, err == nil, err
}

func (e engine) Close() error { return e.db.Close() }
