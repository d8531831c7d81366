package disk

import (
	"maps"
	"slices"
)

// Volatile lists the files that a power loss at this moment could remove or change: those with unsynced data, an
// unsynced name, or a failed sync.
func (m *Mem) Volatile() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var names []string
	for name, n := range m.names {
		if m.durable[name] != n || len(n.pending) > 0 || len(n.stale) > 0 || m.renamed(name, n) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// renamed reports whether an unsynced directory change could take name from the file n. The move of an earlier file of
// that name could not.
func (m *Mem) renamed(name string, n *inode) bool {
	return slices.ContainsFunc(m.changes, func(c nameChange) bool { return c.new == name || c.old == name && c.node == n })
}

// UnsyncedData describes the data of a file that a power loss could still change. pending is set if the file has changed
// since its last sync. failedAt is the offset of the first page that a failed sync has left unwritten, or -1.
func UnsyncedData(m *Mem, name string) (pending bool, failedAt int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.names[name]
	if n == nil {
		return false, -1
	}
	if len(n.stale) == 0 {
		return len(n.pending) > 0, -1
	}
	return len(n.pending) > 0, int64(slices.Min(slices.Collect(maps.Keys(n.stale)))) * pageBytes
}
