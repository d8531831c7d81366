package crashtest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/course/engine"
	"github.com/holdfast-db/holdfast/course/internal/lab/store"
	"github.com/holdfast-db/holdfast/sim/laboratory/external"
	"github.com/holdfast-db/holdfast/vfs"
)

type revisioned interface {
	Revision() (uint64, error)
}

type versioned interface {
	GetAt(key string, revision uint64) (value []byte, found bool, err error)
	Compact(revision uint64) error
}

// adapter is a user's engine with the interface of the lab. The checker calls only the methods that the guarantees need.
type adapter struct {
	Engine
	revisioned
	versioned
}

// Commit gets one write, because the checker forms no groups outside the lab.
func (a adapter) Commit(writes []engine.Write) error { return a.Engine.Commit(writes[0]) }

func (open Open) adapted(g store.Guarantees) engine.Open {
	return func(disk vfs.FS, _ uint64) (engine.Engine, error) {
		e, err := open(disk.(Disk))
		if err != nil {
			return nil, err
		}
		if p, ok := e.(program); ok {
			return p.remote, nil
		}
		a := adapter{Engine: e}
		if m, ok := e.(*mountedEngine); ok {
			e = m.Engine
		}
		a.revisioned, _ = e.(revisioned)
		a.versioned, _ = e.(versioned)
		switch {
		case e == nil:
			return nil, errors.New("the result has neither an engine nor an error")
		case g&store.Revisions != 0 && a.revisioned == nil:
			return nil, errors.Join(fmt.Errorf("%T lacks the method Revision of package engine; add the method, or remove the guarantee Revisions", e), e.Close())
		case g&store.History != 0 && a.versioned == nil:
			return nil, errors.Join(fmt.Errorf("%T lacks GetAt or Compact of package engine; add both methods, or remove the guarantee History", e), e.Close())
		}
		return a, nil
	}
}

// program is an engine in another process. The checker uses remote directly, which lets one line carry many reads.
type program struct{ remote engine.Engine }

func (p program) Commit(changes []Change) error        { return p.remote.Commit([]engine.Write{changes}) }
func (p program) Get(key string) ([]byte, bool, error) { return p.remote.Get(key) }
func (p program) Close() error                         { return nil }

func startProgram(t *testing.T, dir string) Open {
	t.Helper()
	built, err := external.Open(t.Context(), dir)
	if err != nil {
		t.Fatal("crashtest: ", err)
	}
	dialog := built.Dialog(t.Context())
	t.Cleanup(func() {
		if printed := dialog.Stderr(); t.Failed() && printed != "" {
			t.Logf("the end of the program's output:\n%s", printed[max(0, len(printed)-2000):])
		}
		dialog.Close()
		built.Close()
	})
	open := store.Remote(func(call string, fields map[string]any, r *store.Reply) error {
		return dialog.Exchange(call, fields, r, &r.Seq)
	})
	return func(disk Disk) (Engine, error) {
		e, err := open(disk, disk.Random())
		return program{e}, err
	}
}
