package disk

import "slices"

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
