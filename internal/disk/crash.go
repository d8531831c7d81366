package disk

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// CrashOptions control how a power loss treats unsynced changes. With the zero value, each crash randomly keeps all of
// them, loses all of them, or decides each write and each directory change independently.
type CrashOptions struct {
	// KeepAll keeps every unsynced write and directory change.
	KeepAll bool
	// DropAll loses every unsynced write and directory change.
	DropAll bool
	// TearAll tears every unsynced write. Each directory change is kept or lost at random.
	TearAll bool
	// NoGarbage never leaves random bytes in a torn sector.
	NoGarbage bool
}

// Kill simulates the death of the process that uses the disk: open files become unusable, locks are released, and the
// injector is removed. No data is lost, but none becomes durable either. Unsynced data stays in the page cache, where
// the next process can read it and a later power loss can still lose it.
func (m *Mem) Kill() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.kill()
}

func (m *Mem) kill() {
	m.generation++
	clear(m.locks)
	m.inject = nil
	for _, n := range m.names {
		n.handles = 0
	}
}

// Clone returns a copy-on-write copy of m. The copy has no open files, locks, injector or tracer.
func (m *Mem) Clone() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := NewMem()
	c.dirs = maps.Clone(m.dirs)
	c.space, c.used = m.space, m.used
	copies := map[*inode]*inode{}
	cloned := func(n *inode) *inode {
		if copies[n] == nil {
			copies[n] = n.clone()
		}
		return copies[n]
	}
	for name, n := range m.names {
		c.names[name] = cloned(n)
	}
	for name, n := range m.durable {
		c.durable[name] = cloned(n)
	}
	for _, ch := range m.changes {
		ch.node, ch.op = cloned(ch.node), 0 // the copy numbers its own operations
		c.changes = append(c.changes, ch)
	}
	return c
}

// clone returns a copy of an inode that shares its pages.
func (n *inode) clone() *inode {
	return &inode{
		name:        n.name,
		linked:      n.linked,
		durableName: n.durableName,
		pages:       slices.Clone(n.pages),
		size:        n.size,
		durableSize: n.durableSize,
		saved:       n.saved.clone(),
		stale:       maps.Clone(n.stale),
		pending:     slices.Clone(n.pending),
		pendingSize: n.pendingSize,
	}
}

// Crash returns a state of the disk that a power loss at this moment could leave, chosen with rng. It does not modify
// m, so a test can sample many outcomes of the same moment. Everything on the returned disk is durable.
func (m *Mem) Crash(rng *rand.Rand, opts CrashOptions) *Mem {
	c := m.Clone()
	c.loseUnsynced(newDice(rng, opts))
	return c
}

// PowerLoss is like Crash, but applies the outcome to m itself. It also has the effects of Kill.
func (m *Mem) PowerLoss(rng *rand.Rand, opts CrashOptions) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.kill()
	m.loseUnsynced(newDice(rng, opts))
}

func (m *Mem) loseUnsynced(d *dice) {
	for _, ch := range m.changes {
		if d.keep(ch.label) {
			applyName(m.durable, ch)
		}
	}
	m.changes, m.used = nil, 0
	for _, n := range m.names {
		n.linked = false
	}
	for _, name := range slices.Sorted(maps.Keys(m.durable)) {
		n := m.durable[name]
		n.name, n.linked = name, true
		n.crash(d)
		m.used += n.space()
	}
	m.names = maps.Clone(m.durable)
	clear(m.listings)
}

// crash reverts a file to its durable content, and then reapplies a random part of its unsynced changes.
func (n *inode) crash(d *dice) {
	pending := slices.Clone(n.pending)
	n.revert(d)
	size := n.durableSize
	for _, c := range pending {
		switch c.kind {
		case OpWrite:
			if d.fates != nil {
				size = max(size, n.chosenWrite(c, d.fates))
				continue
			}
			n.crashWrite(c, d)
			// The size is metadata, and may persist independently of the data.
			if end := c.off + int64(c.size); end > size && d.keep(c.label) {
				size = end
			}
		case OpTruncate:
			if d.keep(c.label) {
				n.setSize(min(c.off, n.size))
				size = c.off
			}
		case OpAllocate:
			if d.keep(c.label) {
				size = max(size, c.off)
			}
		}
	}
	n.size = int64(len(n.pages)) * pageBytes
	n.setSize(min(size, n.size))
	n.size = size
	n.sync()
}

// revert restores the durable pages. A page whose sync failed may keep its new content, because it may have reached the
// disk before the failure.
func (n *inode) revert(d *dice) {
	for _, durable := range n.saved.list {
		n.pages[durable.number] = durable.page
	}
	for _, i := range slices.Sorted(maps.Keys(n.stale)) {
		if n.saved.find(i) == nil && !d.rareKeep() {
			n.pages[i] = n.stale[i]
		}
	}
	n.stale = nil
	n.saved.clear()
	n.size = int64(len(n.pages)) * pageBytes
}

// crashWrite persists an unsynced write completely, partly or not at all.
func (n *inode) crashWrite(c change, d *dice) {
	switch fate := d.write(); fate {
	case kept:
		n.put(c.data(), c.off)
	case torn:
		for off, data := c.off, c.data(); len(data) > 0; {
			k := min(len(data), sectorBytes-int(off%sectorBytes))
			n.crashSector(data[:k], off, d)
			data, off = data[k:], off+int64(k)
		}
	}
	n.size = max(n.size, int64(len(n.pages))*pageBytes)
}

func (n *inode) crashSector(data []byte, off int64, d *dice) {
	switch d.sector() {
	case sectorNew:
		n.put(data, off)
	case sectorMix:
		n.put(data[:d.rng.IntN(len(data))], off)
	case sectorZero:
		n.put(make([]byte, len(data)), off)
	case sectorGarbage:
		n.put(randomBytes(d.rng, len(data)), off)
	}
}

func randomBytes(rng *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}

// dice makes the random decisions of a power loss.
type dice struct {
	rng  *rand.Rand
	opts CrashOptions
	// fates, if set, makes the decisions instead.
	fates Fates
}

func newDice(rng *rand.Rand, opts CrashOptions) *dice {
	if !opts.KeepAll && !opts.DropAll && !opts.TearAll {
		switch rng.IntN(8) {
		case 0:
			opts.KeepAll = true
		case 1:
			opts.DropAll = true
		}
	}
	return &dice{rng: rng, opts: opts}
}

type fate int

const (
	kept fate = iota
	dropped
	torn
)

func (d *dice) write() fate {
	switch {
	case d.opts.KeepAll:
		return kept
	case d.opts.DropAll:
		return dropped
	case d.opts.TearAll:
		return torn
	}
	return fate(d.rng.IntN(3))
}

func (d *dice) keep(label any) bool {
	if d.fates != nil {
		return d.fates.Keep(label)
	}
	return d.opts.KeepAll || !d.opts.DropAll && d.rng.IntN(2) == 0
}

func (d *dice) rareKeep() bool {
	if d.fates != nil {
		return d.fates.KeepFailed()
	}
	return d.opts.KeepAll || !d.opts.DropAll && d.rng.IntN(4) == 0
}

type sectorFate int

const (
	sectorOld sectorFate = iota
	sectorNew
	sectorMix
	sectorZero
	sectorGarbage
)

func (d *dice) sector() sectorFate {
	switch r := d.rng.IntN(20); {
	case r < 7:
		return sectorOld
	case r < 14:
		return sectorNew
	case r < 16:
		return sectorMix
	case r < 18 || d.opts.NoGarbage:
		return sectorZero
	}
	return sectorGarbage
}
