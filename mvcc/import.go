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
	return l, nil
}
