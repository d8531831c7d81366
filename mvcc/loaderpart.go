package mvcc

import "fmt"

// LoaderPart lets a snapshot be loaded in parallel. Each part copies a sequence of consecutive records into memory
// of its own, on any goroutine, and [Loader.Join] then adds the part to the store. A part can't look up a key's
// earlier versions, so it accepts only records that could be the oldest of their key ([Loader.MayBeFirst]).
type LoaderPart struct {
	loader   *Loader // the part reads only the loader's immutable fields
	ranks    []uint32
	versions []version
	chunks   []*chunk
	expected int // expected size of the first chunk
	last     Revision
	err      error

	attribution []byte // buffer for the encoding of a record's attribution

	live          uint64
	written, dead int64
}

// Part returns an empty LoaderPart with room for about the given number of bytes of records. It panics if the
// loader comes from [NewImporter], because such a loader must hash all records sequentially.
func (l *Loader) Part(bytes int) *LoaderPart {
	if l.importing {
		panic("mvcc: an importer does not support parts")
	}
	last := len(l.idle) - 1
	if last < 0 {
		return &LoaderPart{loader: l, expected: bytes}
	}
	p := l.idle[last]
	l.idle = l.idle[:last]
	*p = LoaderPart{loader: l, expected: bytes, ranks: p.ranks[:0], versions: p.versions[:0]}
	return p
}

// Add validates the next record and copies it into the part. [Loader.Join] reports any error.
func (p *LoaderPart) Add(in Record) {
	if p.err != nil {
		return
	}
	if p.err = p.loader.check(&in, p.last); p.err == nil {
		p.err = p.loader.checkFirst(&in)
	}
	if p.err != nil {
		p.err = fmt.Errorf("record of %q at %v: %w", in.Key, in.Revision, p.err)
		return
	}
	r := record{key: in.Key, value: in.Value, rev: in.Revision,
		create: in.CreateRevision, version: in.Version, lease: in.Lease}
	p.attribution = p.loader.store.users.encode(p.attribution[:0], &in.Attribution)
	r.attribution = p.attribution
	if r.tombstone() {
		r.dead = r.quota()
	} else {
		p.live += sumRecord(&r)
	}
	p.ranks = append(p.ranks, uint32(in.Rank))
	p.versions = append(p.versions, p.write(&r))
	p.written += r.quota()
	p.dead += r.dead
	p.last = in.Revision
}

// write stores r in the part's last chunk, or in a new chunk if r doesn't fit, and returns r's location.
func (p *LoaderPart) write(r *record) version {
	if n := len(p.chunks); n > 0 {
		if v, ok := p.chunks[n-1].add(r); ok {
			return v
		}
		p.Close()
	}
	// Allow a quarter more than the normal maximum, so that a slightly oversized part still fits in one chunk.
	size := p.loader.store.log.chunkBytes * 5 / 4
	if len(p.chunks) == 0 {
		size = min(size, p.expected)
	}
	c := newChunk(max(size, r.sizeMax()), r.rev)
	p.chunks = append(p.chunks, c)
	v, _ := c.add(r)
	return v
}

// Close completes the part after its last record.
func (p *LoaderPart) Close() {
	if n := len(p.chunks); n > 0 {
		p.chunks[n-1].trim()
		p.chunks[n-1].deadAfter = p.dead
	}
}

// Join adds the records of p to the store. p must be closed, and must not be used afterwards. Parts must be joined in
// the order of their records.
func (l *Loader) Join(p *LoaderPart) error {
	s, count := l.store, uint64(len(p.ranks))
	switch {
	case p.err != nil:
		return fmt.Errorf("%w: %w", ErrBadSnapshot, p.err)
	case count == 0:
		return nil
	case !l.last.Less(p.chunks[0].first):
		return fmt.Errorf("%w: record %d at %v: %w", ErrBadSnapshot, l.count, p.chunks[0].first, errOrder)
	case count > l.meta.Records-l.count:
		return fmt.Errorf("%w: %w", ErrBadSnapshot, errCount)
	}
	for i := range p.versions {
		slot, v := l.slot(uint64(p.ranks[i])), &p.versions[i]
		if slot.at == nil {
			slot.version = *v
		} else if err := l.appendVersion(slot, v); err != nil {
			return fmt.Errorf("%w: record %d of %q at %v: %w", ErrBadSnapshot, l.count+uint64(i), v.key(), v.revision(), err)
		}
	}
	s.log.join(p.chunks, s.dead)
	s.state.live += p.live
	s.written += p.written
	s.dead += p.dead
	l.count += count
	l.last = p.last
	l.idle = append(l.idle, p)
	return nil
}

// appendVersion adds v to slot, the index item of a key that already has versions. It fails unless v recreates the
// key after a tombstone, because the LoaderPart computed its hash and reclaimable bytes on the assumption that v
// overwrites no value.
func (l *Loader) appendVersion(slot *item, v *version) error {
	r, prev := v.load(), slot.load()
	in := Record{Key: r.key, Revision: r.rev, CreateRevision: r.create, Version: r.version}
	if err := l.checkSuccession(&in, false, &prev); err != nil {
		return err
	}
	*slot = slot.with(*v, 0)
	return nil
}
