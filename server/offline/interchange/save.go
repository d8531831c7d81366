package interchange

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/member/state"
)

// Save makes a snapshot file as `etcdctl snapshot save` does: a database and its SHA-256. The
// file appears only when it is complete and on disk. A file that is there stays.
func Save(path string, v *state.View) (size int64, err error) {
	if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
		return 0, errors.Join(err, fmt.Errorf("%s already exists", path))
	}
	part := path + ".part"
	if err := os.Remove(part); err != nil && !errors.Is(err, os.ErrNotExist) {
		return 0, err
	}
	if err = Write(part, v, nil); err == nil {
		size, err = seal(part)
	}
	if err == nil {
		err = durable.Rename(part, path)
	}
	if err != nil {
		_ = os.Remove(part) // the error says what went wrong
	}
	return size, err
}

// seal adds the SHA-256 to a database and makes it durable.
func seal(path string) (size int64, err error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	hash := sha256.New()
	if size, err = io.Copy(hash, file); err != nil {
		return 0, err
	}
	if _, err := file.Write(hash.Sum(nil)); err != nil {
		return 0, err
	}
	return size + sha256.Size, durable.Sync(file)
}
