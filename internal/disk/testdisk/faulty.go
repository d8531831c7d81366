package testdisk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
)

// ErrInjected is the error of failing writes and syncs. It wraps EIO, so that errors.Is treats it like the kernel's
// error.
var ErrInjected = fmt.Errorf("testdisk: injected: %w", syscall.EIO)

// checkEvery is the minimum interval between reads of the control file. A stalled sync polls the file at this interval.
const checkEvery = 10 * time.Millisecond

// Condition describes a disk's current faults. The zero value is a healthy disk.
type Condition struct {
	// SyncDelay is added to each sync of a file.
	SyncDelay time.Duration
	// Stall blocks syncs until the condition changes.
	Stall bool
	// WriteError is the error of operations that change files, other than syncs: ErrInjected or disk.ErrNoSpace.
	WriteError error
	// SyncError is the error of file and directory syncs.
	SyncError error
	// profile is the valid text of a disk profile, or "".
	profile string
}

// conditionWords are the words of a condition, besides "slow=DURATION" and "profile=TEXT".
var conditionWords = map[string]func(*Condition){
	"stall":     func(c *Condition) { c.Stall = true },
	"write-eio": func(c *Condition) { c.WriteError = ErrInjected },
	"sync-eio":  func(c *Condition) { c.SyncError = ErrInjected },
	"eio":       func(c *Condition) { c.WriteError, c.SyncError = ErrInjected, ErrInjected },
	"full":      func(c *Condition) { c.WriteError = disk.ErrNoSpace },
	"healthy":   func(*Condition) {},
	"":          func(*Condition) {},
}

// set applies one word to the condition.
func (c *Condition) set(word string) error {
	if text, ok := strings.CutPrefix(word, "slow="); ok {
		d, err := time.ParseDuration(text)
		if err != nil || d < 0 {
			return fmt.Errorf("testdisk: %q: want a duration, such as slow=20ms", word)
		}
		c.SyncDelay = d
		return nil
	}
	if text, ok := strings.CutPrefix(word, "profile="); ok {
		if _, err := diskmodel.Parse(text); err != nil {
			return fmt.Errorf("testdisk: profile: %w", err)
		}
		c.profile = text
		return nil
	}
	set := conditionWords[word]
	if set == nil {
		return fmt.Errorf("testdisk: unknown condition %q: want slow=DURATION, profile=TEXT, stall, write-eio, sync-eio, eio, full or healthy", word)
	}
	set(c)
	return nil
}

// ParseCondition parses a comma-separated list of words.
func ParseCondition(text string) (c Condition, err error) {
	for word := range strings.SplitSeq(strings.TrimSpace(text), ",") {
		if err := c.set(strings.TrimSpace(word)); err != nil {
			return Condition{}, err
		}
	}
	return c, nil
}

// Faulty is a disk that is slow, full or failing, as its control file specifies. It is safe for concurrent use.
type Faulty struct {
	base     disk.FS
	preset   Condition
	control  string    // path of the control file; empty for none
	modelled *Modelled // a layer of base that follows the condition's profile, or nil

	mu      sync.Mutex
	now     Condition
	checked time.Time
}

// NewFaulty wraps a disk. preset is its condition while there is no control file.
func NewFaulty(base disk.FS, preset Condition, control string) *Faulty {
	return &Faulty{base: base, preset: preset, control: control, now: preset}
}

// condition returns the current condition, and rereads the control file if checkEvery has passed. Invalid text counts
// as healthy, because the file may be partly written and is reread soon.
func (f *Faulty) condition() Condition {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.control == "" || time.Since(f.checked) < checkEvery {
		return f.now
	}
	f.checked = time.Now()
	before := f.now.profile
	f.now = f.preset
	if text, err := os.ReadFile(f.control); err == nil {
		f.now, _ = ParseCondition(string(text))
	}
	if f.modelled != nil && f.now.profile != before {
		f.useProfile()
	}
	return f.now
}

func (f *Faulty) useProfile() {
	profile, _ := diskmodel.Parse(f.now.profile) // nil for ""
	f.modelled.Use(profile)
}

// change runs an operation that changes the disk.
func (f *Faulty) change(op, name string, run func() error) error {
	if err := f.condition().WriteError; err != nil {
		return pathError(op, name, err)
	}
	return run()
}

// sync runs a sync after the condition's delay, or fails. After a failed sync, a real disk may have stored some or all
// of the data; here the underlying sync is skipped.
func (f *Faulty) sync(op, name string, run func() error) error {
	c := f.condition()
	for c.Stall {
		time.Sleep(checkEvery)
		c = f.condition()
	}
	time.Sleep(c.SyncDelay)
	if c.SyncError != nil {
		return pathError(op, name, c.SyncError)
	}
	return run()
}

// Create implements disk.FS.
func (f *Faulty) Create(name string) (file disk.File, err error) {
	err = f.change("create", name, func() error {
		file, err = f.base.Create(name)
		return err
	})
	return f.wrap(name, file, err)
}

// Open implements disk.FS.
func (f *Faulty) Open(name string) (disk.File, error) {
	file, err := f.base.Open(name)
	return f.wrap(name, file, err)
}

func (f *Faulty) wrap(name string, file disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return &faultyFile{File: file, f: f, name: name}, nil
}

// List implements disk.FS.
func (f *Faulty) List(dir string) ([]string, error) { return f.base.List(dir) }

// Rename implements disk.FS. It succeeds on a full disk.
func (f *Faulty) Rename(oldname, newname string) error {
	if err := f.condition().WriteError; err != nil && !errors.Is(err, disk.ErrNoSpace) {
		return pathError("rename", oldname, err)
	}
	return f.base.Rename(oldname, newname)
}

// Remove implements disk.FS. It succeeds on a full disk.
func (f *Faulty) Remove(name string) error {
	if err := f.condition().WriteError; err != nil && !errors.Is(err, disk.ErrNoSpace) {
		return pathError("remove", name, err)
	}
	return f.base.Remove(name)
}

// MkdirAll implements disk.FS.
func (f *Faulty) MkdirAll(dir string) error { return f.base.MkdirAll(dir) }

// SyncDir implements disk.FS.
func (f *Faulty) SyncDir(dir string) error {
	return f.sync("syncdir", dir, func() error { return f.base.SyncDir(dir) })
}

// Lock implements disk.FS.
func (f *Faulty) Lock(name string) (io.Closer, error) { return f.base.Lock(name) }

// faultyFile injects faults into the writes and syncs of an open file.
type faultyFile struct {
	disk.File
	f    *Faulty
	name string
}

// WriteAt implements disk.File. On a full disk, only a write that extends the file fails.
func (o *faultyFile) WriteAt(p []byte, off int64) (int, error) {
	err := o.f.condition().WriteError
	if errors.Is(err, disk.ErrNoSpace) {
		if size, e := o.Size(); e == nil && off+int64(len(p)) <= size {
			err = nil
		}
	}
	if err != nil {
		return 0, pathError("write", o.name, err)
	}
	return o.File.WriteAt(p, off)
}

// Truncate implements disk.File. On a full disk, only extending the file fails.
func (o *faultyFile) Truncate(size int64) error {
	return o.grow("truncate", size, func() error { return o.File.Truncate(size) })
}

// Allocate implements disk.File.
func (o *faultyFile) Allocate(size int64) error {
	return o.grow("allocate", size, func() error { return o.File.Allocate(size) })
}

// grow runs an operation that may need more space.
func (o *faultyFile) grow(op string, size int64, run func() error) error {
	err := o.f.condition().WriteError
	if errors.Is(err, disk.ErrNoSpace) {
		if now, e := o.Size(); e == nil && size <= now {
			err = nil
		}
	}
	if err != nil {
		return pathError(op, o.name, err)
	}
	return run()
}

// SyncData implements disk.File.
func (o *faultyFile) SyncData() error {
	return o.f.sync("sync", o.name, o.File.SyncData)
}
