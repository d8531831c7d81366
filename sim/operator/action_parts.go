package operator

import (
	"path"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
)

// The actions in this file put back only a part of a disk's copy, so that files of different ages meet.

func (m *machine) revertWAL() {
	m.revertFiles(func(name string) bool {
		ext := path.Ext(name)
		return path.Dir(name) == m.w.logDir() && (ext == ".wal" || ext == ".spare" || ext == ".new" || path.Base(name) == "super")
	})
	m.w.reverted = true
}

func (m *machine) revertSuperblock() {
	m.revertFiles(func(name string) bool { return name == path.Join(m.w.logDir(), "super") })
	m.w.reverted = true
}

// revertSnapshots loses no vote and no entry, so it excuses no fork.
func (m *machine) revertSnapshots() {
	m.revertFiles(func(name string) bool { return path.Dir(name) == path.Join(dataDir, replica.SnapshotDir) })
}

// overwrite writes the copy over the directories, as `cp -r` does. Files that the copy lacks stay.
func (m *machine) overwrite() {
	m.revertFiles(func(name string) bool {
		_, err := m.copy.fs.SizeOf(name)
		return err == nil
	})
	m.w.reverted = true
}

// revertFiles replaces the selected files of the volume by the selected files of the copy.
func (m *machine) revertFiles(selected func(name string) bool) {
	w, v := m.w, m.volume
	if m.copy == nil {
		return
	}
	for _, name := range filesBelow(v.fs, "/") {
		if selected(name) {
			w.must(v.fs.Delete(name))
		}
	}
	for _, name := range filesBelow(m.copy.fs, "/") {
		if selected(name) {
			w.copyFile(m.copy.fs, v.fs, name)
		}
	}
	v.reverted = true
	v.damaged = true
	v.unread = true
	w.suspect[w.contentOf(v).Incarnation] = true
}

// filesBelow lists the files in a directory and in its subdirectories.
func filesBelow(fs *disk.Mem, dir string) (files []string) {
	names, _ := fs.List(dir) // a missing directory has no files
	for _, name := range names {
		name = path.Join(dir, name)
		if _, err := fs.SizeOf(name); err == nil {
			files = append(files, name)
		} else {
			files = append(files, filesBelow(fs, name)...)
		}
	}
	return files
}

// copyFile copies a file durably to a disk that lacks the file.
func (w *world) copyFile(from, to *disk.Mem, name string) {
	size, err := from.SizeOf(name)
	w.must(err)
	data, err := from.Peek(name, 0, size)
	w.must(err)
	w.must(to.MkdirAll(path.Dir(name)))
	f, err := to.Create(name)
	w.must(err)
	_, err = f.WriteAt(data, 0)
	w.must(err)
	w.must(f.SyncData())
	w.must(f.Close())
	w.must(to.SyncDir(path.Dir(name)))
}
