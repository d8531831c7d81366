package disk

import (
	"path"
	"slices"
)

// link gives a file a name, replacing any file with that name.
func (m *Mem) link(name string, node *inode) {
	dir, base := dirOf(name), path.Base(name)
	if list, cached := m.listings[dir]; cached && m.names[name] == nil {
		i, _ := slices.BinarySearch(list, base)
		m.listings[dir] = slices.Insert(list, i, base)
	}
	m.names[name] = node
}

// unlink removes the name of a file.
func (m *Mem) unlink(name string) {
	delete(m.names, name)
	dir := dirOf(name)
	list := m.listings[dir]
	if i, found := slices.BinarySearch(list, path.Base(name)); found {
		m.listings[dir] = slices.Delete(list, i, i+1)
	}
}

// listing returns the sorted names in a directory. The caller must not keep the result.
func (m *Mem) listing(dir string) []string {
	list, cached := m.listings[dir]
	if cached {
		return list
	}
	for name := range m.names {
		if dirOf(name) == dir {
			list = append(list, path.Base(name))
		}
	}
	for name := range m.dirs {
		if dirOf(name) == dir && name != dir {
			list = append(list, path.Base(name))
		}
	}
	slices.Sort(list)
	m.listings[dir] = list
	return list
}
