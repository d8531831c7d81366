package operator

import (
	"bytes"
	"path"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// offline kills the targets before their disks change; the supervisor restarts those that ran.
// What such a change destroys is the operator's loss, not that of an automatic step.
func offline(change func(*world, step)) func(*world, step) {
	return func(w *world, st step) {
		for _, m := range w.pick(st.targets) {
			m.halt(killed)
		}
		w.checkLastCopies()
		change(w, st)
		w.recountCopies()
	}
}

func (m *machine) wipe() { m.volume, m.w.wiped = newVolume(), true }

func (m *machine) revert() {
	if m.copy == nil {
		return
	}
	m.volume = m.copy.clone()
	if c := m.w.contentOf(m.volume); c.last != nil {
		m.w.reverted, m.w.suspect[c.Incarnation], m.volume.reverted = true, true, true
	} else {
		m.w.wiped = true
	}
}

func (m *machine) unmount() {
	if m.unmounted == nil {
		m.unmounted = m.volume
		m.wipe()
	}
}

// remount discards the writes to the mount point. If the member took part in its lineage from there, the real volume is
// an older disk by now.
func (m *machine) remount() {
	if m.unmounted == nil {
		return
	}
	w := m.w
	discarded := w.contentOf(m.volume)
	m.volume, m.unmounted = m.unmounted, nil
	c := w.contentOf(m.volume)
	if c.last != nil && c.Incarnation == discarded.Incarnation { // a copy of the real volume has run from the mount point
		w.suspect[c.Incarnation] = true
	}
	for _, head := range w.heads {
		if row, listed := head.config.Find(raft.NodeID(c.Member)); listed && head.includes(c.known) && row.Incarnation != c.Incarnation {
			w.reverted = true
		}
	}
}

func (w *world) swap(st step) {
	pair := w.pick(st.targets)
	pair[0].volume, pair[1].volume = pair[1].volume, pair[0].volume
}

// restore runs `holdfast restore` with the backup, and with flags that list the first members.
func (m *machine) restore() {
	w := m.w
	if m.number > w.sequence.members || w.backup == nil {
		return
	}
	m.listed, m.existing, m.force = firstN(w.sequence.members), false, false
	m.replaceData(recovery.Replace, func(c replica.Config) (*entry, error) {
		c.Cluster, c.Initial.Lineage.Origin = c.Cluster|0xb0000, raft.Restored
		return w.backup, replica.Restore(c, w.backupContent())
	})
}

func (w *world) backupContent() *state.Import {
	content := state.New(state.Options{}).Content()
	if w.sequence.auth {
		for _, change := range authChanges() {
			w.must(content.Auth.Apply(change))
		}
	}
	for _, a := range w.acks {
		if w.backup.includes(a.entry) {
			_, err := content.Store.Put(&mvcc.PutRequest{Key: []byte(a.key)}, nil)
			w.must(err)
		}
	}
	return content
}

// recoverCluster runs `holdfast recover`.
func (m *machine) recoverCluster() {
	m.replaceData(recovery.Replace, func(c replica.Config) (*entry, error) {
		found, err := replica.Salvage(c.FS, dataDir, m.w.logDir())
		if err != nil {
			return nil, err
		}
		c.Cluster, c.Initial = c.Rand.Uint64()|1, raft.Configuration{}
		return m.w.read(m.volume, "").last, found.Begin(c, 1000)
	})
}

// setAside runs `holdfast recover --set-aside`.
func (m *machine) setAside() {
	m.replaceData(recovery.SetAside, func(replica.Config) (*entry, error) { return nil, nil })
}

// setAsideKilled kills `holdfast recover --set-aside` after it has moved one segment. The next start must finish the move.
func (m *machine) setAsideKilled() {
	m.halt(shutdown)
	v, dirs := m.volume, m.makeDirs()
	v.fs.SetInjector(disk.FailOn(disk.OpRename, ".wal", 2, 1, disk.ErrStopped))
	_, err := recovery.Replace(v.fs, dirs...)
	v.fs.Kill()
	v.unread, v.interrupted, v.sawForce, m.w.wiped = true, err != nil, false, true
}

// replaceData swaps in the data that prepare builds from the log that it returns. These commands
// keep the old data, so the last-copy check covers them.
func (m *machine) replaceData(move func(disk.FS, ...string) ([]string, error), prepare func(replica.Config) (*entry, error)) {
	m.halt(shutdown)
	w, v, c := m.w, m.volume, m.config()
	c.Dir, c.LogDir = recovery.Prepared(c.Dir), recovery.Prepared(c.LogDir)
	dirs := m.makeDirs()
	source, err := prepare(c)
	if err != nil {
		w.logf("the command fails on %v: %v", m, err)
		w.must(recovery.DropPrepared(v.fs, dirs...))
		return
	}
	_, err = move(v.fs, dirs...)
	w.must(err)
	v.unread, v.sawForce, w.wiped = true, false, true
	if source != nil {
		w.noteSnapshots(v, &entry{EntryID: raft.EntryID{Term: 1, Index: 1}, parent: source, depth: source.depth + 1, restored: true})
	}
}

// damageSnapshots flips a bit in the middle of each snapshot.
func (m *machine) damageSnapshots() {
	m.damage(path.Join(dataDir, replica.SnapshotDir), func(data []byte) int { return len(data) / 2 })
}

// damageEntry flips a bit in the newest write of the WAL.
func (m *machine) damageEntry() {
	e := m.w.contentOf(m.volume).last
	for e != nil && len(e.keys) == 0 {
		e = e.parent
	}
	m.damage(m.w.logDir(), func(data []byte) int {
		if e == nil {
			return -1
		}
		return bytes.Index(data, []byte(e.keys[0]))
	})
}

// damage flips a bit in each file of a directory for which find returns a positive offset.
func (m *machine) damage(dir string, find func(data []byte) int) {
	v, hit := m.volume, false
	names, _ := v.fs.List(dir) // a missing directory has nothing to damage
	for _, name := range names {
		name = path.Join(dir, name)
		size, _ := v.fs.SizeOf(name) // a subdirectory reads as empty
		data, _ := v.fs.Peek(name, 0, size)
		if at := find(data); at > 0 {
			m.w.must(v.fs.FlipBit(name, 8*int64(at)))
			hit = true
		}
	}
	if !hit {
		m.w.fail(unexpected, "%v has no such data to damage", m)
	}
	v.damaged, v.unread, m.w.bitRot = true, true, true
}
