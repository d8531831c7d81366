// Package pebble adapts Pebble to package crashtest.
package pebble

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-db/holdfast/course/crashtest"
)

// Open uses small memtables, tables, levels and manifests, so that a few megabytes reach every kind of compaction.
func Open(disk crashtest.Disk) (crashtest.Engine, error) {
	options := &pebble.Options{
		FS:                    files{vfs.NewMem(), disk},
		Logger:                logger{disk},
		FormatMajorVersion:    pebble.FormatNewest,
		CacheSize:             1 << 20,
		MemTableSize:          64 << 10,
		LBaseMaxBytes:         128 << 10,
		MaxManifestFileSize:   1 << 10,
		L0CompactionThreshold: 2,
	}
	options.TargetFileSizes[0] = 32 << 10
	db, err := pebble.Open("db", options)
	if err != nil {
		return nil, err
	}
	return engine{db}, nil
}

type engine struct{ db *pebble.DB }

func (e engine) Commit(changes []crashtest.Change) error {
	batch := e.db.NewBatch()
	defer batch.Close()
	for _, c := range changes {
		var err error
		if c.Delete {
			err = batch.Delete([]byte(c.Key), nil)
		} else {
			err = batch.Set([]byte(c.Key), c.Value, nil)
		}
		if err != nil {
			return err
		}
	}
	return batch.Commit(pebble.Sync)
}

func (e engine) Get(key string) ([]byte, bool, error) {
	value, closer, err := e.db.Get([]byte(key))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	defer closer.Close()
	return bytes.Clone(value), true, nil
}

func (e engine) Close() error { return e.db.Close() }

// logger ends the simulated process where Pebble would end the real process.
type logger struct{ disk crashtest.Disk }

func (logger) Infof(string, ...any)                {}
func (logger) Errorf(string, ...any)               {}
func (l logger) Fatalf(format string, args ...any) { l.disk.Exit(fmt.Sprintf(format, args...)) }
