package crashtest_test

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io"
	"testing"

	"github.com/holdfast-db/holdfast/course/crashtest"
	"github.com/holdfast-db/holdfast/vfs"
)

// fileStore replaces its only file in each commit.
type fileStore struct {
	disk vfs.FS
	keys map[string][]byte
}

func openFileStore(disk crashtest.Disk) (crashtest.Engine, error) {
	s := &fileStore{disk, map[string][]byte{}}
	f, err := disk.Open("data")
	if errors.Is(err, vfs.ErrNotExist) {
		return s, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	return s, gob.NewDecoder(io.NewSectionReader(f, 0, 1<<30)).Decode(&s.keys)
}

func (s *fileStore) Commit(changes []crashtest.Change) error {
	for _, c := range changes {
		s.keys[c.Key] = c.Value
		if c.Delete {
			delete(s.keys, c.Key)
		}
	}
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(s.keys); err != nil {
		return err
	}
	_ = s.disk.Remove("data.new") // a crash may have left this file
	f, err := s.disk.Create("data.new")
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteAt(data.Bytes(), 0); err != nil {
		return err
	}
	if err := f.SyncData(); err != nil {
		return err
	}
	if err := s.disk.Rename("data.new", "data"); err != nil {
		return err
	}
	return s.disk.SyncDir(".")
}

func (s *fileStore) Get(key string) ([]byte, bool, error) {
	value, found := s.keys[key]
	return value, found, nil
}

func (s *fileStore) Close() error { return nil }

func TestFileStore(t *testing.T) {
	crashtest.Run(t, openFileStore, crashtest.Options{Budget: 0.02, ValueBytesMax: 2000})
}
