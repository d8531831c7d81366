package state

import (
	"math/bits"

	"github.com/holdfast-db/holdfast/mvcc"
)

// Take is like Add for a block of records from one section, each prefixed with its length as a uvarint.
//
// Take may defer the loading to the two functions that it returns, so that blocks can be decoded in parallel. Either
// may be nil. The caller must run work() on any goroutine, and then finish(). The finish functions must run in block
// order, and a block must not be modified until its finish function has returned.
func (l *Loader) Take(section string, records []byte) (work func(), finish func() error, err error) {
	r := reader{b: records}
	for len(r.b) > 0 && (section != sectionKV || l.kv == nil) {
		if err := l.Add(section, r.bytes()); err != nil {
			return nil, nil, err
		}
	}
	if len(r.b) == 0 {
		return nil, nil, r.err
	}
	p := &loadPart{records: r.b, versions: l.versions}
	independent, size := l.scanVersions(r.b)
	if !independent {
		return nil, func() error { return p.addEach(l) }, nil
	}
	p.kv = l.kv.Part(size)
	return p.build, func() error { return p.join(l) }, nil
}

// scanVersions inspects a block of encoded key versions without loading them. It reports whether the block is
// independent of earlier blocks, meaning that every version could be the oldest of its key. It also estimates the
// memory that the store needs for the block.
//
// Revisions are delta-encoded, so scanVersions advances l.versions.main to the block's last revision, the base for the next
// block.
func (l *Loader) scanVersions(records []byte) (independent bool, size int) {
	independent = true
	for r := (reader{b: records}); len(r.b) > 0; {
		head := reader{b: r.bytes()}
		_ = head.uvarint() // rank
		l.versions.main += int64(head.uvarint())
		// In memory, a record takes about as much as its remaining encoded fields, plus a varint for its absolute
		// main revision, plus about one byte each for the count of reclaimable bytes and the attribution's tag.
		size += len(head.b) + (bits.Len64(uint64(l.versions.main))+6)/7 + 2
		_ = head.uvarint() // sub-revision
		independent = independent && l.kv.MayBeFirst(l.versions.main, int64(head.uvarint()))
	}
	return independent, size
}

// loadPart is one block of key versions from a snapshot, which Loader.Take has set aside to be decoded later.
type loadPart struct {
	records  []byte
	versions versionReader
	kv       *mvcc.LoaderPart
	leased   bool // some version in the block has a lease
	err      error
}

// build decodes the block's key versions into p.kv, which join later adds to the store. build doesn't depend on
// earlier blocks, and may run on any goroutine.
func (p *loadPart) build() {
	p.err = p.each(func(v *mvcc.Record) error {
		p.leased = p.leased || v.Lease != 0
		p.kv.Add(*v)
		return nil
	})
	p.kv.Close()
}

func (p *loadPart) join(l *Loader) error {
	if p.err != nil {
		return p.err
	}
	l.leased = l.leased || p.leased
	return l.kv.Join(p.kv)
}

// addEach adds the block's key versions to l one at a time. It is used for a block that can't be loaded in
// parallel, because some of its versions follow earlier versions of the same key.
func (p *loadPart) addEach(l *Loader) error {
	return p.each(func(v *mvcc.Record) error {
		l.noteLease(v)
		return l.kv.Add(*v)
	})
}

func (p *loadPart) each(f func(*mvcc.Record) error) error {
	all := reader{b: p.records}
	var v mvcc.Record // escapes to the heap through f, so allocate it only once
	for len(all.b) > 0 {
		r := reader{b: all.bytes()}
		v = p.versions.read(&r)
		if err := r.close(); err != nil {
			return err
		}
		if err := f(&v); err != nil {
			return err
		}
	}
	return all.err
}
