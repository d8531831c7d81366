// Package failcall runs an operation on copies of a disk, fails one of the operation's calls of the disk, and judges the
// outcome. The operation must report the error. After a call that changes nothing, the operation may instead return the
// same result as without the fault, if the operation omits no change.
//
// Unit tests fail every call (disktest.FailEach). The simulator fails a sample, on the disks of its members.
package failcall

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// Operation works on a disk. It must make the same calls whenever the disk has the same content.
type Operation func(*Disk) (result any, err error)

// Call is a call of a disk.
type Call struct {
	Kind disk.OpKind // 0 for File.Size, which is no operation of a disk.Mem
	Name string
}

func (c Call) changes() bool { return c.Kind != 0 && c.Kind.Changes() }

func (c Call) String() string {
	if c.Kind == 0 {
		return "size " + c.Name
	}
	return fmt.Sprint(c.Kind, " ", c.Name)
}

// Trial is an operation that has succeeded without a fault.
type Trial struct {
	Calls []Call

	start     *disk.Mem
	operation Operation
	want      any
}

// New runs an operation on a copy of start, without a fault, and returns the operation's error.
func New(start *disk.Mem, operation Operation) (*Trial, error) {
	fs := newDisk(start, -1)
	want, err := operation(fs)
	return &Trial{Calls: fs.calls, start: start, operation: operation, want: want}, err
}

// Fail repeats the operation on a new copy, with an I/O error in t.Calls[i]. It returns the copy as the operation has
// left it, and an error if the operation has mishandled the fault.
func (t *Trial) Fail(i int) (left *disk.Mem, violation error) {
	fs := newDisk(t.start, i)
	got, err := t.operation(fs)
	failed := fmt.Sprintf("call %d (%v) failed", i+1, t.Calls[i])
	switch {
	case Injected(err):
	case err != nil:
		violation = fmt.Errorf("%s, but the error has another cause: %w", failed, err)
	case t.Calls[i].changes():
		violation = fmt.Errorf("%s, but the operation succeeded", failed)
	case !reflect.DeepEqual(got, t.want):
		violation = fmt.Errorf("%s, and the operation returned %+v without an error; want %+v", failed, got, t.want)
	case !includes(changes(fs.calls), changes(t.Calls)):
		violation = fmt.Errorf("%s, and the operation succeeded with the changes %q; want %q", failed, changes(fs.calls), changes(t.Calls))
	}
	return fs.Mem, violation
}

// Injected reports whether err names the injected error. A report of corruption only quotes that error.
func Injected(err error) bool { return err != nil && strings.Contains(err.Error(), disk.ErrIO.Error()) }

func changes(calls []Call) []Call {
	return slices.DeleteFunc(slices.Clone(calls), func(c Call) bool { return !c.changes() })
}

// includes reports whether the wanted changes were made in order. A repair may add other changes.
func includes(made, wanted []Call) bool {
	for _, change := range made {
		if len(wanted) > 0 && change == wanted[0] {
			wanted = wanted[1:]
		}
	}
	return len(wanted) == 0
}

// Disk records its calls, and fails one of them. It wraps the files, because an injector can't fail Size.
type Disk struct {
	*disk.Mem
	calls  []Call
	failAt int // an index of calls, or -1
}

func newDisk(start *disk.Mem, failAt int) *Disk {
	fs := &Disk{Mem: start.Clone(), failAt: failAt}
	fs.SetInjector(func(op disk.Op) disk.Fault { return disk.Fault{Err: fs.call(Call{op.Kind, op.Name})} })
	return fs
}

func (fs *Disk) call(c Call) error {
	fs.calls = append(fs.calls, c)
	if len(fs.calls)-1 == fs.failAt {
		return disk.ErrIO
	}
	return nil
}

// Open implements disk.FS.
func (fs *Disk) Open(name string) (disk.File, error) {
	f, err := fs.Mem.Open(name)
	if err != nil {
		return nil, err
	}
	return file{f, fs, name}, nil
}

type file struct {
	disk.File
	fs   *Disk
	name string
}

func (f file) Size() (int64, error) {
	if err := f.fs.call(Call{Name: f.name}); err != nil {
		return 0, err
	}
	return f.File.Size()
}
