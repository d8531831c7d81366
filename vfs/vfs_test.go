package vfs_test

import (
	"bytes"
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/vfs"
)

func TestOS(t *testing.T) {
	disktest.Run(t, func(t *testing.T) (vfs.FS, string) { return vfs.OS(), t.TempDir() })
}

func TestZeroMem(t *testing.T) {
	disktest.Run(t, func(t *testing.T) (vfs.FS, string) {
		var m vfs.Mem
		must(t, m.MkdirAll("/data"))
		return &m, "/data"
	})
}

// FS and File are aliases, so go doc shows their methods only through the comments.
func TestCommentsListEveryMethod(t *testing.T) {
	source, err := os.ReadFile("vfs.go")
	must(t, err)
	methods := 0
	for _, typ := range []reflect.Type{reflect.TypeFor[vfs.FS](), reflect.TypeFor[vfs.File]()} {
		for method := range typ.Methods() {
			methods++
			if name := method.Name; !strings.Contains(string(source), "\n//\t"+name+"(") {
				t.Errorf("the comment of %s omits %s", typ.Name(), name)
			}
		}
	}
	if methods != 15 {
		t.Errorf("FS and File have %d methods, want 15: a change breaks implementations in other modules", methods)
	}
}

var content = bytes.Repeat([]byte("x"), 4096)

// unsyncedFile returns a file system with one file, whose name is durable and whose content is not.
func unsyncedFile(t *testing.T) (*vfs.Mem, vfs.File) {
	m := vfs.NewMem()
	f, err := m.Create("a")
	must(t, err)
	must(t, m.SyncDir("."))
	_, err = f.WriteAt(content, 0)
	must(t, err)
	return m, f
}

func read(t *testing.T, m *vfs.Mem) []byte {
	f, err := m.Open("a")
	must(t, err)
	b := make([]byte, len(content))
	n, _ := f.ReadAt(b, 0)
	return b[:n]
}

func TestKillKeepsThePageCache(t *testing.T) {
	m, f := unsyncedFile(t)
	_, err := m.Lock("LOCK")
	must(t, err)
	m.Kill()
	if f.SyncData() == nil {
		t.Error("a file of the killed process is still usable")
	}
	_, err = m.Lock("LOCK")
	must(t, err)
	if !bytes.Equal(read(t, m), content) {
		t.Error("Kill lost a write")
	}
	m.DropUnsynced()
	if len(read(t, m)) != 0 {
		t.Error("Kill made a write durable")
	}
}

func TestPowerLossDependsOnTheSeed(t *testing.T) {
	var kept, lost, torn int
	for seed := range uint64(100) {
		first, _ := unsyncedFile(t)
		second, _ := unsyncedFile(t)
		first.PowerLoss(seed)
		second.PowerLoss(seed)
		switch got := read(t, first); {
		case !bytes.Equal(got, read(t, second)):
			t.Errorf("seed %d gave two outcomes", seed)
		case bytes.Equal(got, content):
			kept++
		case !bytes.Contains(got, content[:512]):
			lost++
		default:
			torn++
		}
	}
	if kept == 0 || lost == 0 || torn == 0 {
		t.Errorf("%d writes kept, %d lost, %d torn; want some of each", kept, lost, torn)
	}
}

func TestFailAfter(t *testing.T) {
	m, f := unsyncedFile(t)
	m.FailAfter(1)
	read(t, m) // reads don't count
	must(t, f.SyncData())
	if err := m.Remove("a"); !errors.Is(err, vfs.ErrStopped) {
		t.Errorf("the second operation: %v", err)
	}
	if _, err := m.Open("a"); !errors.Is(err, vfs.ErrStopped) {
		t.Errorf("a later operation: %v", err)
	}
	m.PowerLoss(1)
	if !bytes.Equal(read(t, m), content) {
		t.Error("the synced write is lost")
	}
}

func TestSetCapacity(t *testing.T) {
	m, f := unsyncedFile(t)
	m.SetCapacity(int64(len(content)))
	if _, err := f.WriteAt(content, int64(len(content))); !errors.Is(err, vfs.ErrNoSpace) {
		t.Errorf("a write beyond the capacity: %v", err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
