package disktest

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// FailEach runs an operation on copies of a disk: first without a fault, and then once for each of the operation's calls
// of the disk, with an I/O error in that call. The operation must report that error. After a call that changes nothing,
// the operation may instead return the same result as without the fault, if the operation omits no change.
func FailEach(t *testing.T, start *disk.Mem, operation func(disk.FS) (result any, err error)) {
	t.Helper()
	healthy := newFailing(start, 0)
	want, err := operation(healthy)
	if err != nil || healthy.calls == 0 {
		t.Fatalf("without a fault: %d calls of the disk, error %v", healthy.calls, err)
	}
	for at := 1; at <= healthy.calls; at++ {
		fs := newFailing(start, at)
		got, err := operation(fs)
		switch {
		case err != nil && strings.Contains(err.Error(), disk.ErrIO.Error()): // a report of corruption quotes the error
		case err != nil:
			t.Errorf("call %s failed, but the error has another cause: %v", fs.failed, err)
		case fs.failedChange:
			t.Errorf("call %s failed, but the operation succeeded", fs.failed)
		case !reflect.DeepEqual(got, want):
			t.Errorf("call %s failed, and the operation returned %+v without an error; want %+v", fs.failed, got, want)
		case !includes(fs.changes, healthy.changes):
			t.Errorf("call %s failed, and the operation succeeded with the changes %q; want %q", fs.failed, fs.changes, healthy.changes)
		}
	}
}

// includes reports whether the wanted changes were made in order. A repair may add other changes.
func includes(made, wanted []string) bool {
	for _, change := range made {
		if len(wanted) > 0 && change == wanted[0] {
			wanted = wanted[1:]
		}
	}
	return len(wanted) == 0
}

// failing fails one call of a disk. It wraps the files, because an injector can't fail Size.
type failing struct {
	*disk.Mem
	calls, at    int
	failed       string   // describes the failed call
	failedChange bool     // whether that call would have changed the disk
	changes      []string // the calls that change the disk
}

func newFailing(start *disk.Mem, at int) *failing {
	fs := &failing{Mem: start.Clone(), at: at}
	fs.SetInjector(func(op disk.Op) disk.Fault {
		return disk.Fault{Err: fs.call(fmt.Sprint(op.Kind, " ", op.Name), op.Kind.Changes())}
	})
	return fs
}

func (fs *failing) call(text string, changes bool) error {
	fs.calls++
	if changes {
		fs.changes = append(fs.changes, text)
	}
	if fs.calls != fs.at {
		return nil
	}
	fs.failed = fmt.Sprintf("%d (%s)", fs.at, text)
	fs.failedChange = changes
	return disk.ErrIO
}

func (fs *failing) Open(name string) (disk.File, error) {
	f, err := fs.Mem.Open(name)
	if err != nil {
		return nil, err
	}
	return failingFile{f, fs, name}, nil
}

type failingFile struct {
	disk.File
	fs   *failing
	name string
}

func (f failingFile) Size() (int64, error) {
	if err := f.fs.call("size "+f.name, false); err != nil {
		return 0, err
	}
	return f.File.Size()
}
