package disk

import "slices"

const (
	// pageBytes is the unit of copying and of the page cache's dirt.
	pageBytes = 4096
	// sectorBytes is the unit that a power loss tears.
	sectorBytes = 512
	// pendingBytesMax bounds what a file remembers of its un-synced writes.
	// Above it the oldest are written back, as a kernel does after a while.
	pendingBytesMax = 32 << 20
)

// inode is a file's content.
//
// Invariants:
//  1. pages is what a reader sees; a hole is zeros, and so is all of the
//     last page above size.
//  2. saved holds the durable content of every page that differs from it
//     because of pending changes; stale of those whose sync failed.
//  3. Replaying all of pending onto the durable content and size gives what a
//     reader sees, except for stale pages.
type inode struct {
	// name is the present name, linked whether it still has one.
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

	// handles counts the files that were opened and not closed.
	handles int
}

// change is an un-synced write, truncation or allocation.
type change struct {
	kind OpKind // OpWrite, OpTruncate, OpAllocate
	off  int64  // OpWrite: where; else the size asked for
	// OpWrite: the number of bytes, and the bytes, split at the file's page boundaries.
	size   int
	pieces []page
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

// space is what the file occupies, in bytes: whole pages, holes counted.
func (n *inode) space() int64 { return roundUp(n.size) }

func roundUp(size int64) int64 { return (size + pageBytes - 1) / pageBytes * pageBytes }

func (n *inode) page(i int) page {
	if i < len(n.pages) {
		return n.pages[i]
	}
	return page{}
}

// setPage replaces page i in what readers see.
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

// put copies data to off in what readers see, without touching the size. It returns a copy of
// data, split at the page boundaries.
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

// get copies what readers see at off; the range must lie below size.
func (n *inode) get(data []byte, off int64) {
	for len(data) > 0 {
		i, at, k := inPage(off, len(data))
		n.page(i).read(data[:k], at, pageBytes)
		data, off = data[k:], off+int64(k)
	}
}

// getShifted copies what lies shift bytes behind the range that was asked for;
// zeros beyond the end.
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

// setSize changes the size; what is cut off reads as zeros if it comes back.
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

func (n *inode) write(data []byte, off int64) {
	pieces := n.put(data, off)
	n.size = max(n.size, off+int64(len(data)))
	n.record(change{kind: OpWrite, off: off, size: len(data), pieces: pieces})
}

func (n *inode) truncate(size int64) {
	n.setSize(size)
	n.record(change{kind: OpTruncate, off: size})
}

func (n *inode) allocate(size int64) {
	n.size = max(n.size, size)
	n.record(change{kind: OpAllocate, off: size})
}

// record remembers a change that readers already see as not durable.
func (n *inode) record(c change) {
	n.pending = append(n.pending, c)
	n.pendingSize += int64(c.size)
	if n.pendingSize > pendingBytesMax {
		n.sync()
	}
}

// sync makes everything durable except pages whose earlier sync failed and
// that were not written since: the kernel takes them for clean.
func (n *inode) sync() {
	n.saved.clear()
	clear(n.pending)
	n.pending = n.pending[:0]
	n.pendingSize = 0
	n.durableSize = n.size
}

// syncFailed models what Linux does (ATC'20, "Can applications recover from
// fsync failures?"): the pages are marked clean, so reads return the new
// content, a later sync has nothing to do, and a power loss returns the old.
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

// poke changes content without an operation, durable content included.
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
