package disk

import (
	"maps"
	"slices"
)

// Fates chooses the outcome of a power loss, for a caller that aims at one outcome or has to report the outcome. A label
// identifies an unsynced change; see [Mem.SetLabel].
type Fates interface {
	// Keep decides a directory change, a truncation or an allocation.
	Keep(label any) bool
	// Write decides a write of data. onDisk has the earlier content of the written range, and Write changes onDisk to
	// the content that survives. The file then has at least the returned size.
	Write(label any, data, onDisk []byte) (size int64)
	// KeepFailed decides a page whose sync failed.
	KeepFailed() bool
}

// SetLabel attaches a label to the following changes. Labels survive Clone.
func (m *Mem) SetLabel(label any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.label = label
}

// UnsyncedLabels returns the labels of the changes that a power loss would decide, in no particular order.
func (m *Mem) UnsyncedLabels() (labels []any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	nodes, seen := slices.Collect(maps.Values(m.durable)), map[*inode]bool{}
	for _, c := range m.changes {
		labels, nodes = append(labels, c.label), append(nodes, c.node)
	}
	for _, n := range nodes {
		if !seen[n] {
			for _, c := range n.pending {
				labels = append(labels, c.label)
			}
		}
		seen[n] = true
	}
	return labels
}

// PowerLossWith is like PowerLoss, with a chosen outcome. It decides the directory changes first, in their order, and then
// the changes of each file that still has a name.
func (m *Mem) PowerLossWith(f Fates) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.kill()
	m.loseUnsynced(&dice{fates: f})
}

func (n *inode) chosenWrite(c change, f Fates) (size int64) {
	onDisk := make([]byte, c.size)
	n.get(onDisk, c.off)
	size = f.Write(c.label, c.data(), onDisk)
	n.put(onDisk, c.off)
	n.size = max(n.size, int64(len(n.pages))*pageBytes)
	return size
}
