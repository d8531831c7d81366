package disk

import "slices"

const (
	// pageBytes is the granularity of copy-on-write and of dirty pages in the page cache.
	pageBytes = 4096
	// sectorBytes is the granularity of torn writes.
	sectorBytes = 512
	// pendingBytesMax limits a file's unsynced data. Above it, the file is written back, as the kernel would eventually
	// do.
	pendingBytesMax = 32 << 20
)

// inode holds a file's content.
//
// Invariants:
//  1. pages is the content that reads return. Holes, and the part of the last page beyond size, are zeros.
//  2. saved holds the durable content of each page that pending has modified, and stale that of each page whose sync
//     failed.
//  3. Replaying pending onto the durable content and size yields pages, except for stale pages.
type inode struct {
	// name is the file's current name. linked is false once the file is removed or replaced.
	name   string
	linked bool
	// durableName is the last name that became durable.
	durableName string

	pages       []page
	size        int64
	durableSize int64
	saved       savedPages
	stale       map[int]page
	pending     []change
	pendingSize int64

	// handles counts the open handles.
	handles int
}

// change is an unsynced write, truncation or allocation.
type change struct {
	kind OpKind // OpWrite, OpTruncate, OpAllocate
	off  int64  // the offset for OpWrite; otherwise the requested size
	// The length and the data of an OpWrite. The data is split at the file's page boundaries.
	size   int
	pieces []page
	label  any
}

// data returns the bytes of a write.
func (c change) data() []byte {
	data := make([]byte, c.size)
	done := 0
	for _, p := range c.pieces {
		_, _, k := inPage(c.off+int64(done), c.size-done)
		p.read(data[done:done+k], 0, k)
		done += k
	}
	return data
}

func newInode(name string) *inode {
	return &inode{name: name, linked: true}
}

// space returns the bytes that the file occupies: its size rounded up to whole pages, including holes.
func (n *inode) space() int64 { return roundUp(n.size) }

func roundUp(size int64) int64 { return (size + pageBytes - 1) / pageBytes * pageBytes }

func (n *inode) page(i int) page {
	if i < len(n.pages) {
		return n.pages[i]
	}
	return page{}
}

// setPage replaces page i in the content that reads return.
func (n *inode) setPage(i int, p page) {
	if i >= len(n.pages) {
		n.pages = append(n.pages, make([]page, i+1-len(n.pages))...)
	}
	n.pages[i] = p
}

// dirty replaces page i, after saving its durable content.
func (n *inode) dirty(i int, p page) {
	if n.saved.find(i) == nil {
		durable := n.page(i)
		if old, ok := n.stale[i]; ok {
			durable = old
			delete(n.stale, i)
		}
		n.saved.add(i, durable)
	}
	n.setPage(i, p)
}

// put writes data at off, without changing the size. It returns a copy of data, split at the page boundaries.
func (n *inode) put(data []byte, off int64) []page {
	pieces := splitPages(data, off)
	n.pages = slices.Grow(n.pages, max(0, int(off/pageBytes)+len(pieces)-len(n.pages)))
	n.saved.list = slices.Grow(n.saved.list, len(pieces))
	for _, piece := range pieces {
		i, at, k := inPage(off, len(data))
		if k == pageBytes {
			n.dirty(i, piece)
		} else {
			n.dirty(i, n.page(i).patched(at, data[:k]))
		}
		data, off = data[k:], off+int64(k)
	}
	return pieces
}

// get reads data at off. The range must be within the file's size.
func (n *inode) get(data []byte, off int64) {
	for len(data) > 0 {
		i, at, k := inPage(off, len(data))
		n.page(i).read(data[:k], at, pageBytes)
		data, off = data[k:], off+int64(k)
	}
}

// getShifted reads data at off+shift, and fills the part beyond the end of the file with zeros.
func (n *inode) getShifted(data []byte, off, shift int64) {
	if shift == 0 {
		n.get(data, off)
		return
	}
	clear(data)
	from := max(0, off+shift)
	if k := min(int64(len(data)), n.size-from); k > 0 {
		n.get(data[:k], from)
	}
}

// setSize changes the size. Truncated data reads as zeros if the file grows again.
func (n *inode) setSize(size int64) {
	if size < n.size {
		if i, at, _ := inPage(size, 0); at != 0 && !n.page(i).hole() {
			n.dirty(i, n.page(i).patched(at, zeros[at:]))
		}
		for i := int(roundUp(size) / pageBytes); i < len(n.pages); i++ {
			if !n.pages[i].hole() {
				n.dirty(i, page{})
			}
		}
	}
	n.size = size
}

func (n *inode) write(data []byte, off int64, label any) {
	pieces := n.put(data, off)
	n.size = max(n.size, off+int64(len(data)))
	n.record(change{kind: OpWrite, off: off, size: len(data), pieces: pieces, label: label})
}

func (n *inode) truncate(size int64, label any) {
	n.setSize(size)
	n.record(change{kind: OpTruncate, off: size, label: label})
}

func (n *inode) allocate(size int64, label any) {
	n.size = max(n.size, size)
	n.record(change{kind: OpAllocate, off: size, label: label})
}

// record adds a change, which reads already see, to the unsynced changes.
func (n *inode) record(c change) {
	n.pending = append(n.pending, c)
	n.pendingSize += int64(c.size)
	if n.pendingSize > pendingBytesMax {
		n.sync()
	}
}

// sync makes all changes durable, except for pages whose earlier sync failed and that were not rewritten since. The
// kernel considers those pages clean.
func (n *inode) sync() {
	n.saved.clear()
	clear(n.pending)
	n.pending = n.pending[:0]
	n.pendingSize = 0
	n.durableSize = n.size
}

// syncFailed models a failed sync on Linux ("Can Applications Recover from fsync Failures?", ATC '20). The pages are
// marked clean, so reads return the new content, a later sync writes nothing, and a power loss restores the old
// content.
func (n *inode) syncFailed() {
	if n.stale == nil {
		n.stale = map[int]page{}
	}
	for _, durable := range n.saved.list {
		if _, ok := n.stale[durable.number]; !ok {
			n.stale[durable.number] = durable.page
		}
	}
	n.sync()
}

// poke overwrites both the visible and the durable content, without recording a change.
func (n *inode) poke(data []byte, off int64) {
	for len(data) > 0 {
		i, at, k := inPage(off, len(data))
		if p := n.saved.find(i); p != nil {
			*p = p.patched(at, data[:k])
		}
		if p, ok := n.stale[i]; ok {
			n.stale[i] = p.patched(at, data[:k])
		}
		n.setPage(i, n.page(i).patched(at, data[:k]))
		data, off = data[k:], off+int64(k)
	}
}
