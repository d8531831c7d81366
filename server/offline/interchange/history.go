package interchange

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/mvcc"
)

// outline summarizes a history for the loader, which needs the keys in order, and each key's last version at or below
// the compacted revision. A compaction has removed the earlier versions, or would remove them.
type outline struct {
	compacted, last int64
	raised          int64 // see mvcc.SnapshotMeta
	records         uint64
	newest          map[string]mvcc.Revision // at or below compacted
	kept            map[string]keyOutline    // keys with a record that stays
	irregular       map[string]bool          // kept keys whose records are not consecutive
	attributions    *attributionReader
	timedSince      mvcc.TimeMark
}

// keyOutline has a key's rank in the order of keys, and the numbers of its last record so far.
type keyOutline struct {
	rank            uint64
	version, create int64
}

// readKeys makes a store from the bucket "key". It reads the bucket four times, or five if a key needs a repair.
func readKeys(tx *bbolt.Tx, attributions *attributionReader, o Options, report *Report) (*mvcc.Store, error) {
	l := &outline{compacted: -1, last: 1, newest: map[string]mvcc.Revision{}, kept: map[string]keyOutline{}, irregular: map[string]bool{}}
	if err := l.readCompacted(tx); err != nil {
		return nil, err
	}
	if err := l.findLast(tx, o.Raise); err != nil {
		return nil, err
	}
	l.attributions, l.timedSince = attributions, attributions.timedSince(l.last-o.Raise)
	if err := eachVersion(tx, l.findNewest); err != nil {
		return nil, err
	}
	if err := l.eachKept(tx, l.count); err != nil {
		return nil, err
	}
	l.rankKeys()
	repaired, err := l.repairKeys(tx, report)
	if err != nil {
		return nil, err
	}
	return l.load(tx, repaired, o, report)
}

// readCompacted finds the compacted revision. A scheduled compaction counts,
// finished or not.
func (l *outline) readCompacted(tx *bbolt.Tx) error {
	for _, name := range [][]byte{nameFinished, nameScheduled} {
		if v := tx.Bucket(bucketMeta).Get(name); v != nil {
			r, _, err := decodeRevision(v)
			if err != nil {
				return err
			}
			if r.Main > 0 {
				l.compacted = max(l.compacted, r.Main)
			}
		}
	}
	return nil
}

// isRaise reports whether a row of the bucket "key" only raises the revision:
// etcd's offline tools write one without a key or value, and compact at it.
func isRaise(k, v []byte) bool { return len(k) == revisionBytes && len(v) == 0 }

// eachVersion visits the rows that are versions of keys.
func eachVersion(tx *bbolt.Tx, visit func(k, v []byte) error) error {
	return each(tx, bucketKey, func(k, v []byte) error {
		if isRaise(k, v) {
			return nil
		}
		return visit(k, v)
	})
}

// findLast finds the last revision, and the one that it was raised to, and
// raises it further.
func (l *outline) findLast(tx *bbolt.Tx, raise int64) error {
	err := each(tx, bucketKey, func(k, v []byte) error {
		r, _, err := decodeRevision(k)
		l.last = max(l.last, r.Main)
		if isRaise(k, v) {
			l.raised = r.Main
		}
		return err
	})
	if err == nil && l.raised > max(l.compacted, 0) {
		err = fmt.Errorf("%w: row without a key at %d, which is not compacted", ErrBadFile, l.raised)
	}
	l.last = max(l.last, l.compacted)
	if err != nil || raise == 0 {
		return err
	}
	if raise < 0 || raise > math.MaxInt64/2-l.last {
		return fmt.Errorf("interchange: revision %d can't be raised by %d", l.last, uint64(raise))
	}
	l.last += raise
	l.compacted, l.raised = l.last, l.last
	return nil
}

func decodeRow(k, v []byte) (r mvcc.Revision, tombstone bool, kv *mvccpb.KeyValue, err error) {
	if r, tombstone, err = decodeRevision(k); err != nil {
		return r, tombstone, nil, err
	}
	kv = &mvccpb.KeyValue{}
	if err := proto.Unmarshal(v, kv); err != nil {
		return r, tombstone, nil, fmt.Errorf("%w: key-value at %v: %w", ErrBadFile, r, err)
	}
	if len(kv.Key) == 0 || !tombstone && kv.ModRevision != r.Main {
		return r, tombstone, nil, fmt.Errorf("%w: key-value at %v has key %q and mod revision %d", ErrBadFile, r, kv.Key, kv.ModRevision)
	}
	if !tombstone && kv.Version < 1 {
		return r, tombstone, nil, fmt.Errorf("%w: key-value at %v has key %q and version %d", ErrBadFile, r, kv.Key, kv.Version)
	}
	return r, tombstone, kv, nil
}

// findNewest notes the newest version of each key at or below the compacted
// revision.
func (l *outline) findNewest(k, v []byte) error {
	r, _, kv, err := decodeRow(k, v)
	if err != nil {
		return err
	}
	if r.Main <= l.compacted {
		l.newest[string(kv.Key)] = r
	}
	return nil
}

// stays reports whether a compaction at the compacted revision keeps a record.
// It keeps a tombstone only at exactly that revision, where a watch may begin.
func (l *outline) stays(r mvcc.Revision, tombstone bool, key []byte) bool {
	if r.Main > l.compacted {
		return true
	}
	return l.newest[string(key)] == r && (!tombstone || r.Main == l.compacted)
}

// eachKept visits the records that stay, in the order of revisions. Their ranks are not set.
func (l *outline) eachKept(tx *bbolt.Tx, visit func(mvcc.Record) error) error {
	return eachVersion(tx, func(k, v []byte) error {
		r, tombstone, kv, err := decodeRow(k, v)
		if err != nil || !l.stays(r, tombstone, kv.Key) {
			return err
		}
		record := mvcc.Record{Key: kv.Key, Revision: r, Attribution: l.attributions.find(k, v)}
		if !tombstone {
			record.Value, record.Lease = kv.Value, kv.Lease
			record.Version, record.CreateRevision = kv.Version, kv.CreateRevision
		}
		return visit(record)
	})
}

func (l *outline) count(r mvcc.Record) error {
	key := string(r.Key)
	before := l.kept[key]
	if !follows(&r, before.version, before.create, l.compacted) {
		l.irregular[key] = true
	}
	l.records++
	l.kept[key] = keyOutline{version: r.Version, create: r.CreateRevision}
	return nil
}

// rankKeys gives each key its rank in the order of keys.
func (l *outline) rankKeys() {
	keys := slices.AppendSeq(make([]string, 0, len(l.kept)), maps.Keys(l.kept))
	slices.Sort(keys)
	for i, k := range keys {
		l.kept[k] = keyOutline{rank: uint64(i)}
	}
}

// repairKeys returns the records that replace those of the irregular keys, in the order of revisions.
func (l *outline) repairKeys(tx *bbolt.Tx, report *Report) (repaired []mvcc.Record, err error) {
	if len(l.irregular) == 0 {
		return nil, nil
	}
	histories := map[string][]mvcc.Record{}
	err = l.eachKept(tx, func(r mvcc.Record) error {
		if l.irregular[string(r.Key)] {
			r.Attribution = mvcc.Attribution{} // a repair copies records to other revisions
			histories[string(r.Key)] = append(histories[string(r.Key)], r)
			l.records--
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(histories)) {
		records, err := repairHistory(histories[key], l.compacted, report)
		if err != nil {
			return nil, err
		}
		repaired = append(repaired, records...)
	}
	l.records += uint64(len(repaired))
	slices.SortStableFunc(repaired, func(a, b mvcc.Record) int {
		return cmp.Or(cmp.Compare(a.Revision.Main, b.Revision.Main), cmp.Compare(a.Revision.Sub, b.Revision.Sub))
	})
	return repaired, nil
}

// load builds the store from the regular keys' records, merged with the repaired records.
func (l *outline) load(tx *bbolt.Tx, repaired []mvcc.Record, o Options, report *Report) (*mvcc.Store, error) {
	loader, err := mvcc.NewImporter(mvcc.SnapshotMeta{
		Revision: l.last, CompactRevision: l.compacted, Keys: uint64(len(l.kept)), Records: l.records, Raised: l.raised,
		TimedSince: l.timedSince,
	}, o.Store)
	if err != nil {
		return nil, badFile(err)
	}
	var last mvcc.Revision
	add := func(r mvcc.Record) error {
		if !last.Less(r.Revision) { // an added record shares its neighbor's sub-revision, which clients never see
			r.Revision.Sub = last.Sub + 1
		}
		if o.WithoutValues {
			report.Bytes += int64(len(r.Value))
			r.Value = nil
		}
		last, r.Rank = r.Revision, l.kept[string(r.Key)].rank
		return badFile(loader.Add(r))
	}
	addRepaired := func(below mvcc.Revision) (err error) {
		for ; err == nil && len(repaired) > 0 && repaired[0].Revision.Less(below); repaired = repaired[1:] {
			err = add(repaired[0])
		}
		return err
	}
	err = l.eachKept(tx, func(r mvcc.Record) error {
		if err := addRepaired(r.Revision); err != nil || l.irregular[string(r.Key)] {
			return err
		}
		return add(r)
	})
	if err == nil {
		err = addRepaired(mvcc.Revision{Main: math.MaxInt64})
	}
	if err != nil {
		return nil, err
	}
	store, err := loader.Finish()
	return store, badFile(err)
}

// badFile wraps an error of the loader, which may be nil.
func badFile(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrBadFile, err)
}
