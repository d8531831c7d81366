package mvcc

// NewImporter returns a loader for records that come from another program, such as etcd, rather than from an
// [Exporter]. Such records come without this package's state hash, so meta.Chain and meta.Live are ignored.
// Everything else is validated as for a snapshot. Equal records produce equal stores.
func NewImporter(meta SnapshotMeta, o Options) (*Loader, error) {
	meta.Chain, meta.Live = 0, 0
	l, err := NewLoader(meta, o)
	if err != nil {
		return nil, err
	}
	l.importing = true
	if meta.Raised > 0 {
		l.store.state.chain = uint64(meta.Raised)
	}
	if since := meta.TimedSince; since != (TimeMark{}) {
		l.store.state.mark(since)
		if since.Revision < meta.Raised {
			l.awaitTime()
		}
	}
	return l, nil
}

// importAttribution hashes the time and the author of an imported record. The store's mark no longer holds if the other
// program has added revisions without times.
func (l *Loader) importAttribution(in *Record) {
	s := l.store
	s.users.add(in.Attribution.User)
	s.state.attribute(sumAttribution(&in.Attribution))
	timed, marked := in.Attribution.Time != 0, s.timedSince != TimeMark{}
	if timed && !marked || !timed && marked && in.Revision.Main > s.timedSince.Revision {
		l.awaitTime()
	}
}

// awaitTime makes the store set its mark at the next timed command.
func (l *Loader) awaitTime() { l.store.timedSince = TimeMark{Revision: l.meta.Revision} }
