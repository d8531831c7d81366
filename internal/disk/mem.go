package disk

import (
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"sync"
)

// Mem is a file system in memory that remembers what is durable. It tracks,
// for each file, the durable content and every write since the last sync, and
// for each directory the names that were changed since it was synced. Crash
// turns that into a disk as a power loss may leave it.
//
// Equal calls give equal results: all randomness comes from the generators that
// are passed in. Methods may be called from several goroutines; whether runs
// are then repeatable depends on the callers.
//
// Invariants:
//  1. names is what a running process sees; durable plus a subset of changes
//     is what a crash leaves.
//  2. Pages are immutable, and shared between copies of a Mem.
type Mem struct {
	mu sync.Mutex

	names   map[string]*inode
	durable map[string]*inode
	dirs    map[string]bool
	changes []nameChange
	locks   map[string]*memLock
	// listings caches the result of List by directory. link and unlink keep the cache current.
	listings map[string][]string

	// generation counts the kills; a handle of an older one is dead.
	generation uint64
	ops        uint64
	inject     Injector
	onOp       func(Op, error)

	// space bounds used; negative means no bound.
	space, used int64
}

// nameChange is a change of a name that is not durable yet.
type nameChange struct {
	kind     OpKind // OpCreate, OpRename or OpRemove
	old, new string // new is the name that is made; old the name that goes
	node     *inode
	op       uint64 // the number of the operation that made the change
	// overtaken: a later rename of the file into another directory is durable.
	overtaken bool
}

// dir is the directory whose sync makes the change durable.
func (c nameChange) dir() string {
	if c.new != "" {
		return dirOf(c.new)
	}
	return dirOf(c.old)
}

// clean accepts the separator of the system, as OS does.
func clean(name string) string {
	name = filepath.ToSlash(name)
	if name != "" && name[0] != '.' && name[len(name)-1] != '/' && !strings.Contains(name, "/.") && !strings.Contains(name, "//") {
		return name // nearly every name is clean, and this test is faster than path.Clean
	}
	return path.Clean(name)
}

// dirOf is path.Dir for a clean name. It saves cleaning the result, which a listing would do
// for every file.
func dirOf(name string) string {
	if i := strings.LastIndexByte(name, '/'); i >= 0 {
		return name[:max(i, 1)]
	}
	return "."
}

// NewMem returns an empty file system with a root directory.
func NewMem() *Mem {
	return &Mem{
		names:   map[string]*inode{},
		durable: map[string]*inode{},
		dirs:    map[string]bool{".": true, "/": true},
		locks:   map[string]*memLock{},
		space:   -1,

		listings: map[string][]string{},
	}
}

// SetInjector installs the function that decides about faults; nil removes it.
func (m *Mem) SetInjector(f Injector) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inject = f
}

// OnOp installs a tracer, which is called with each operation and its outcome;
// nil removes it. It runs with the lock held and must not call the Mem.
func (m *Mem) OnOp(f func(Op, error)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.onOp = f
}

// Ops counts the operations so far, failed ones included.
func (m *Mem) Ops() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ops
}

// SetSpace bounds the bytes that all files may occupy, in whole pages; a
// negative bound means none. Operations that need more fail with ErrNoSpace.
func (m *Mem) SetSpace(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.space = bytes
}

// Space returns the bound that SetSpace has set, which is negative if there is none.
func (m *Mem) Space() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.space
}

// Used is the space that all files occupy, in bytes.
func (m *Mem) Used() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}

// Unsynced counts what a power loss could still take of a file: writes, and the
// name itself.
func (m *Mem) Unsynced(name string) (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if node := m.names[name]; node != nil {
		n = len(node.pending)
	}
	for _, c := range m.changes {
		if c.new == name {
			n++
		}
	}
	return n
}

// do runs one operation: it calls the injector, carries the operation out and
// calls the tracer.
func (m *Mem) do(op Op, run func(Fault) error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.doLocked(op, run)
}

func (m *Mem) doLocked(op Op, run func(Fault) error) error {
	m.ops++
	op.N = m.ops
	var fault Fault
	if m.inject != nil {
		fault = m.inject(op)
	}
	if fault.Wait != nil {
		if err := m.unlocked(fault.Wait); err != nil {
			fault.Err = err
		}
	}
	err := fault.Err
	if err == nil || op.Kind == OpWrite || op.Kind == OpSync {
		// A failing write or sync still has effects.
		if e := run(fault); err == nil {
			err = e
		}
	}
	if err != nil && err != io.EOF {
		err = &fs.PathError{Op: op.Kind.String(), Path: op.Name, Err: err}
	}
	if m.onOp != nil {
		m.onOp(op, err)
	}
	return err
}

func (m *Mem) unlocked(f func() error) error {
	m.mu.Unlock()
	defer m.mu.Lock()
	return f()
}

// Create implements FS.
func (m *Mem) Create(name string) (File, error) {
	name = clean(name)
	var f File
	err := m.do(Op{Kind: OpCreate, Name: name}, func(Fault) error {
		if err := m.checkDir(dirOf(name)); err != nil {
			return err
		}
		if !portable(name) {
			return errNotPortable
		}
		if m.names[name] != nil || m.dirs[name] {
			return ErrExist
		}
		node := newInode(name)
		m.link(name, node)
		m.changes = append(m.changes, nameChange{kind: OpCreate, new: name, node: node, op: m.ops})
		f = m.handle(node)
		return nil
	})
	return f, err
}

// Open implements FS.
func (m *Mem) Open(name string) (File, error) {
	name = clean(name)
	var f File
	err := m.do(Op{Kind: OpOpen, Name: name}, func(Fault) error {
		node := m.names[name]
		if node == nil {
			return ErrNotExist
		}
		f = m.handle(node)
		return nil
	})
	return f, err
}

// List implements FS.
func (m *Mem) List(dir string) ([]string, error) {
	dir = clean(dir)
	var list []string
	err := m.do(Op{Kind: OpList, Name: dir}, func(Fault) error {
		if err := m.checkDir(dir); err != nil {
			return err
		}
		list = append(list, m.listing(dir)...)
		return nil
	})
	return list, err
}

// Rename implements FS.
func (m *Mem) Rename(oldname, newname string) error {
	oldname, newname = clean(oldname), clean(newname)
	return m.do(Op{Kind: OpRename, Name: oldname, NewName: newname}, func(Fault) error {
		node := m.names[oldname]
		if node == nil {
			return ErrNotExist
		}
		if err := m.checkDir(dirOf(newname)); err != nil {
			return err
		}
		if !portable(newname) {
			return errNotPortable
		}
		if oldname == newname {
			return nil
		}
		if replaced := m.names[newname]; replaced != nil {
			if replaced.handles > 0 && dirOf(oldname) != dirOf(newname) {
				return errReplacesOpen
			}
			m.used -= replaced.space()
			replaced.linked = false
		}
		node.name = newname
		m.unlink(oldname)
		m.link(newname, node)
		m.changes = append(m.changes, nameChange{kind: OpRename, old: oldname, new: newname, node: node, op: m.ops})
		return nil
	})
}

// Remove implements FS.
func (m *Mem) Remove(name string) error {
	name = clean(name)
	return m.do(Op{Kind: OpRemove, Name: name}, func(Fault) error {
		node := m.names[name]
		if node == nil {
			return ErrNotExist
		}
		m.used -= node.space()
		node.linked = false
		m.unlink(name)
		m.changes = append(m.changes, nameChange{kind: OpRemove, old: name, node: node, op: m.ops})
		return nil
	})
}

// MkdirAll implements FS.
func (m *Mem) MkdirAll(dir string) error {
	dir = clean(dir)
	return m.do(Op{Kind: OpMkdir, Name: dir}, func(Fault) error {
		for d := dir; !m.dirs[d]; d = dirOf(d) {
			if m.names[d] != nil {
				return fmt.Errorf("%s is a file: %w", d, ErrExist)
			}
		}
		for d := dir; !m.dirs[d]; d = dirOf(d) {
			m.dirs[d] = true
			delete(m.listings, dirOf(d))
		}
		return nil
	})
}

// SyncDir implements FS. It covers only the names that changed before the call.
func (m *Mem) SyncDir(dir string) error {
	dir = clean(dir)
	began := m.Ops()
	return m.do(Op{Kind: OpSyncDir, Name: dir}, func(f Fault) error {
		if err := m.checkDir(dir); err != nil {
			return err
		}
		left := m.changes[:0]
		for _, c := range m.changes {
			if c.dir() == dir && c.op <= began {
				applyName(m.durable, c)
				markOvertaken(left, c)
			} else {
				left = append(left, c)
			}
		}
		clear(m.changes[len(left):])
		m.changes = left
		return nil
	})
}

// markOvertaken marks the earlier changes that must not take a file's durable name back.
func markOvertaken(earlier []nameChange, durable nameChange) {
	if durable.kind != OpRename {
		return
	}
	for i := range earlier {
		if earlier[i].node == durable.node {
			earlier[i].overtaken = true
		}
	}
}

// handle opens an inode.
func (m *Mem) handle(n *inode) File {
	n.handles++
	return &memFile{m: m, node: n, generation: m.generation}
}

func (m *Mem) checkDir(dir string) error {
	if !m.dirs[dir] {
		return fmt.Errorf("directory %s: %w", dir, ErrNotExist)
	}
	return nil
}

// applyName carries a change of a name over to the durable names. A file has
// one name, so a rename whose older changes were lost takes the older durable
// name along.
func applyName(names map[string]*inode, c nameChange) {
	if c.kind == OpRemove {
		if names[c.old] == c.node {
			delete(names, c.old)
		}
		return
	}
	if c.overtaken { // only the file that the change replaced is affected
		delete(names, c.new)
		return
	}
	if names[c.node.durableName] == c.node {
		delete(names, c.node.durableName)
	}
	names[c.new], c.node.durableName = c.node, c.new
}

// Lock implements FS.
func (m *Mem) Lock(name string) (io.Closer, error) {
	name = clean(name)
	var l *memLock
	err := m.do(Op{Kind: OpLock, Name: name}, func(Fault) error {
		if err := m.checkDir(dirOf(name)); err != nil {
			return err
		}
		if m.locks[name] != nil {
			return ErrLocked
		}
		if m.names[name] == nil {
			node := newInode(name)
			m.link(name, node)
			m.changes = append(m.changes, nameChange{kind: OpCreate, new: name, node: node, op: m.ops})
		}
		l = &memLock{m: m, name: name}
		m.locks[name] = l
		return nil
	})
	if err != nil {
		return nil, err
	}
	return l, nil
}

type memLock struct {
	m    *Mem
	name string
}

func (l *memLock) Close() error {
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	if l.m.locks[l.name] == l {
		delete(l.m.locks, l.name)
	}
	return nil
}
