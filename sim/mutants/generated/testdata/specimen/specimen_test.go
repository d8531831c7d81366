package specimen

import (
	"testing"

	"github.com/holdfast-db/holdfast/vfs"
)

// fakeFS counts only the syncs of directories.
type fakeFS struct {
	vfs.FS
	createErr error
	syncs     int
}

type fakeFile struct{ vfs.File }

func (*fakeFS) Remove(string) error                { return nil }
func (fs *fakeFS) Create(string) (vfs.File, error) { return fakeFile{}, fs.createErr }
func (fs *fakeFS) SyncDir(string) error            { fs.syncs++; return nil }
func (fakeFile) SyncData() error                   { return nil }
func (fakeFile) Close() error                      { return nil }

func TestSave(t *testing.T) {
	fs := &fakeFS{}
	if err := save(fs, "a"); err != nil || fs.syncs != 1 {
		t.Fatal(err, fs.syncs)
	}
}

func TestFullDisk(t *testing.T) {
	if save(&fakeFS{createErr: vfs.ErrNoSpace}, "a") == nil {
		t.Fatal("no error")
	}
}

func TestCount(t *testing.T) {
	if n := count(3); n != 3 {
		t.Fatal(n)
	}
}

func TestPrice(t *testing.T) {
	if price(green, true) != 6 || price(red, true) >= 0 {
		t.Fatal("a price is wrong")
	}
}

// A test that fails without a mutant must kill no mutant.
func TestBroken(t *testing.T) {
	t.Fatal(save(&fakeFS{}, "a"))
}
