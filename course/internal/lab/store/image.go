package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/holdfast-db/holdfast/course/engine"
	"github.com/holdfast-db/holdfast/internal/disk"
)

// This file saves the last process of a failure: the disk that its Open found, the states that this disk may hold, and the
// process's steps. A replay therefore doesn't depend on the earlier processes, whose goroutines may never repeat their order.

// The entries of a saved failure.
const (
	ImageDir   = "disk"
	replayFile = "replay.json"
)

const replayVersion = 1

type savedRun struct {
	Version  int
	Contract Contract
	History  bool
	// The names as the engine uses them. ImageDir has the same names, without a leading slash.
	Dirs, Files []string
	Damaged     bool
	Keys        [][]byte
	// States has each state after its parent. The other fields are indexes of States.
	States                                     []savedState
	Current, Previous                          int
	Possible                                   []int
	Compacted, CompactedMax, PreviousCompacted uint64
	Steps                                      []savedStep
}

type savedState struct {
	Parent int
	Write  []savedChange
}

type savedChange struct {
	Key, Value    []byte
	Deletes, Echo bool `json:",omitempty"`
}

type savedStep struct {
	Kind                  stepKind
	Seed                  uint64
	Writes                [][]savedChange `json:",omitempty"`
	Back, FailAt          int             `json:",omitempty"`
	Lasting, Full, Glance bool            `json:",omitempty"`
	Harm                  *savedHarm      `json:",omitempty"`
}

type savedHarm struct {
	Kind                 harmKind
	File, SourceFile     string
	Offset, SourceOffset int64
	Bit                  uint16
}

func saveWrite(w write) (changes []savedChange) {
	for _, c := range w {
		changes = append(changes, savedChange{[]byte(c.key), c.value, c.deletes, c.echo})
	}
	return changes
}

func loadWrite(changes []savedChange) (w write) {
	for _, c := range changes {
		w = append(w, change{key: string(c.Key), value: c.Value, deletes: c.Deletes, echo: c.Echo})
	}
	return w
}

func saveStep(s step) savedStep {
	saved := savedStep{Kind: s.kind, Seed: s.seed, Back: s.back, FailAt: s.failAt, Lasting: s.lasting, Full: s.full, Glance: s.glance}
	for _, w := range s.writes {
		saved.Writes = append(saved.Writes, saveWrite(w))
	}
	if h := s.harm; h != nil {
		saved.Harm = &savedHarm{h.kind, h.file, h.source.file, h.offset, h.source.offset, uint16(h.bit)}
	}
	return saved
}

func (saved savedStep) load() step {
	s := step{kind: saved.Kind, seed: saved.Seed, back: saved.Back, failAt: saved.FailAt, lasting: saved.Lasting, full: saved.Full, glance: saved.Glance}
	for _, w := range saved.Writes {
		s.writes = append(s.writes, loadWrite(w))
	}
	if h := saved.Harm; h != nil {
		s.harm = &harm{sector{h.File, h.Offset}, h.Kind, int(h.Bit), sector{h.SourceFile, h.SourceOffset}}
	}
	return s
}

func (r *savedRun) saveModel(m model) {
	index := map[*state]int{}
	var save func(*state) int
	save = func(s *state) int {
		if s == nil {
			return -1
		}
		if _, known := index[s]; !known {
			parent := save(s.parent)
			index[s] = len(r.States)
			r.States = append(r.States, savedState{parent, saveWrite(s.write)})
		}
		return index[s]
	}
	r.Current, r.Previous = save(m.current), save(m.previous)
	for _, s := range m.possible {
		r.Possible = append(r.Possible, save(s))
	}
	r.Compacted, r.CompactedMax = m.compacted, m.compactedMax
	r.PreviousCompacted = m.previousCompacted
}

func (r *savedRun) loadModel() (m model, valid bool) {
	var states []*state
	valid = len(r.Possible) > 0
	at := func(i int) *state {
		if i < 0 || i >= len(states) {
			valid = false
			return &state{}
		}
		return states[i]
	}
	for i, saved := range r.States {
		s := &state{}
		if i > 0 {
			s = &state{at(saved.Parent).revision + 1, loadWrite(saved.Write), at(saved.Parent)}
			valid = valid && len(s.write) > 0
		}
		states = append(states, s)
	}
	m = model{current: at(r.Current), previous: at(r.Previous), compacted: r.Compacted, compactedMax: r.CompactedMax, previousCompacted: r.PreviousCompacted}
	for _, i := range r.Possible {
		m.possible = append(m.possible, at(i))
	}
	return m, valid
}

func imageName(name string) string { return path.Join(ImageDir, strings.TrimPrefix(name, "/")) }

// HasImage reports whether Save has a disk to save.
func (o *Outcome) HasImage() bool { return o.failure != nil && o.failure.origin != nil }

// Save writes the last process of the failure into an empty directory.
func (o *Outcome) Save(dir string) error {
	root, err := os.OpenRoot(dir) // the engine has chosen the names
	if err != nil {
		return err
	}
	defer root.Close()
	w := o.failure.origin
	r := savedRun{Version: replayVersion, Contract: w.Contract, History: w.history, Damaged: w.damaged}
	r.saveModel(w.model)
	for _, key := range keysOf(w.past, -1) {
		r.Keys = append(r.Keys, []byte(key))
	}
	for _, s := range o.failure.past.script()[len(w.past.script())-1:] {
		r.Steps = append(r.Steps, saveStep(s))
	}
	for _, top := range []string{".", "/"} {
		if err := r.saveDir(root, w.mem, top); err != nil {
			return err
		}
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return root.WriteFile(replayFile, text, 0o666)
}

func (r *savedRun) saveDir(root *os.Root, mem *disk.Mem, dir string) error {
	r.Dirs = append(r.Dirs, dir)
	if err := root.MkdirAll(imageName(dir), 0o777); err != nil {
		return err
	}
	names, err := mem.List(dir)
	for _, name := range names {
		name = path.Join(dir, name)
		if size, notFile := mem.SizeOf(name); notFile == nil {
			data, _ := mem.Peek(name, 0, size)
			r.Files = append(r.Files, name)
			err = errors.Join(err, root.WriteFile(imageName(name), data, 0o666))
		} else if name != dir {
			err = errors.Join(err, r.saveDir(root, mem, name))
		}
	}
	return err
}

func (r *savedRun) loadDisk(saved fs.FS, mem *disk.Mem) (err error) {
	for _, dir := range r.Dirs {
		err = errors.Join(err, mem.MkdirAll(dir))
	}
	for _, name := range r.Files {
		data, err := fs.ReadFile(saved, imageName(name))
		if err != nil {
			return err
		}
		f, err := mem.Create(name)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(data, 0)
		if err := errors.Join(err, f.SyncData(), f.Close(), mem.SyncDir(path.Dir(name))); err != nil {
			return err
		}
	}
	return err
}

// Replay opens the engine on a copy of a saved disk, and repeats the saved steps. open gets the saved guarantees.
func Replay(open func(Guarantees) engine.Open, dir string) (Outcome, error) {
	text, err := os.ReadFile(filepath.Join(dir, replayFile))
	if err != nil {
		return Outcome{}, err
	}
	var r savedRun
	err = json.Unmarshal(text, &r)
	m, valid := r.loadModel()
	if err != nil || !valid || r.Version != replayVersion || len(r.Steps) == 0 || r.Steps[0].Kind != restart {
		return Outcome{}, fmt.Errorf("%s is damaged, or from a newer release", filepath.Join(dir, replayFile))
	}
	c := newChecker(open(r.Contract.Guarantees), &r.Contract, options{history: r.History}, nil)
	w := c.newWorld()
	w.model, w.damaged = m, r.Damaged
	if err := r.loadDisk(os.DirFS(dir), w.mem); err != nil {
		return Outcome{}, err
	}
	var earlier write // tells the reads which keys to ask for
	for _, key := range r.Keys {
		earlier = append(earlier, change{key: string(key)})
	}
	w.past = &past{step: step{kind: commit, writes: []write{earlier}}}
	for _, s := range r.Steps {
		w.play(s.load())
	}
	c.retire()
	return c.outcome(false), nil
}
