package operator

import (
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/raft"
)

// entry is a node in the tree of all logs. The path from a root to an entry is the log that ends
// with that entry, so two logs are equal exactly if they end in the same node.
type entry struct {
	raft.EntryID
	crc      uint32
	parent   *entry // of a restored root: the end of the backup
	children []*entry
	depth    int

	config *raft.Configuration // in force after this entry; nil before the first one
	// lineage is the entry at which a founding, a restore or a forced restart began this
	// history: the first configuration after a root, or a forced configuration.
	lineage  *entry
	forced   bool
	restored bool // the log descends from a restore or a recovery
	keys     []string

	created   time.Duration
	committed time.Duration // 0: not committed in this entry's lineage
	adopted   bool          // a forced restart kept this entry before it was committed
}

func (e *entry) String() string {
	if e == nil {
		return "nothing"
	}
	return fmt.Sprintf("%v/%04x", e.EntryID, uint16(e.crc))
}

// includes reports whether the log that ends at e contains other.
func (e *entry) includes(other *entry) bool {
	for e != nil && other != nil && e.depth > other.depth {
		e = e.parent
	}
	return e != nil && e == other
}

// agrees reports whether two logs are of one lineage, and one is a prefix of the other.
func (e *entry) agrees(other *entry) bool {
	return e.lineage == other.lineage && (e.includes(other) || other.includes(e))
}

// upTo cuts the log that ends at e after an index.
func (e *entry) upTo(index raft.Index) *entry {
	for e.Index > index {
		e = e.parent
	}
	return e
}

// before cuts the log that ends at e before the first entry that was created at a given time or later.
func (e *entry) before(at time.Duration) *entry {
	for e != nil && e.created >= at {
		e = e.parent
	}
	return e
}

// committedChild returns a committed successor in the same lineage, or nil.
func (e *entry) committedChild() *entry {
	for _, c := range e.children {
		if c.committed != 0 && c.lineage == e.lineage {
			return c
		}
	}
	return nil
}

// rowAt returns the member that the configuration after e lists at a machine's address.
func (e *entry) rowAt(m *machine) (row raft.Member, found bool) {
	if e != nil && e.config != nil {
		for _, row := range e.config.Members {
			if row.Address == m.url {
				return row, true
			}
		}
	}
	return row, false
}

// checksum identifies an entry, whichever log precedes the entry.
type checksum struct {
	raft.EntryID
	crc uint32
}

func checksumOf(e raft.Entry) checksum { return checksum{e.ID(), e.CRC} }

// child returns the node that continues e with a given entry, or nil.
func (e *entry) child(next raft.Entry) *entry {
	for _, c := range e.children {
		if c.EntryID == next.ID() && c.crc == next.CRC {
			return c
		}
	}
	return nil
}

// extend returns the node of a log that continues parent with one entry.
func (w *world) extend(parent *entry, next raft.Entry) (e *entry, isNew bool) {
	if known := parent.child(next); known != nil {
		return known, false
	}
	w.written[checksumOf(next)] = true
	e = &entry{
		EntryID: next.ID(), crc: next.CRC, parent: parent, depth: parent.depth + 1, created: w.now,
		config: parent.config, lineage: parent.lineage, restored: parent.restored, keys: keysIn(next.Data),
	}
	if next.Type == raft.EntryConfig {
		config, err := raft.DecodeConfiguration(next.Data)
		w.must(err)
		e.config = &config
		if e.lineage == nil {
			e.lineage = e
		}
	}
	parent.children = append(parent.children, e)
	w.checkNotSpliced(e)
	return e, true
}

// markUnproposed records a configuration that no leader has proposed. Only a forced restart may write such an entry,
// and the entry must begin a lineage.
func (w *world) markUnproposed(e *entry) {
	if before := e.parent.config; before != nil && before.Lineage.ID == e.config.Lineage.ID {
		w.fail(forked, "%v continues its lineage, although no leader has proposed that entry", e)
	}
	e.forced, e.lineage = true, e
	for kept := e.parent; kept != nil && kept.committed == 0; kept = kept.parent {
		kept.adopted = true
	}
}
