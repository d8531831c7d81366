package state

import (
	"encoding/binary"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
)

// The sections of a snapshot in file order, with the encoding of their records (wire.go defines the
// primitives). A section without records is omitted.
//
//	meta     version byte, applied, term, auth revision, auth enabled at uvarint,
//	         members known byte, hash fixed64
//	roles    per role: name bytes, then per permission: access byte, key, end bytes
//	users    per user: name bytes, flags, hash bytes, since uvarint, roles: count, …
//	members  per member: id, incarnation fixed64, flags, name, peer URLs, client URLs;
//	         then the removed members
//	windows  per member: member, incarnation fixed64, boot, high uvarint, ring bytes
//	alarms   per alarm: member fixed64, kind byte
//	leases   per lease: id, TTL, remaining varint, since uvarint
//	kv       first record: revision, compact revision varint, keys, records uvarint,
//	         chain, live fixed64, and raised revision varint if there is one;
//	         then per version, in revision order: rank, main revision minus that of
//	         the previous record, sub, version uvarint, key bytes; if version > 0:
//	         main minus create revision uvarint, lease varint, value bytes
//
// A state that records times has version 5. Its first kv record always has the raised revision, and then the mark from
// which the store records times: revision, time varint. A key version with a time ends with: time uvarint, user bytes,
// expired lease varint.
//
// A lease's keys are not stored, because each key's newest version names its lease.
const (
	sectionMeta    = "meta"
	sectionRoles   = "roles"
	sectionUsers   = "users"
	sectionMembers = "members"
	sectionWindows = "windows"
	sectionAlarms  = "alarms"
	sectionLeases  = "leases"
	sectionKV      = "kv"
)

// The format versions of the records. The snapshot file has a separate version.
const (
	exportVersion      = 4
	exportVersionTimed = 5
)

const (
	// Format is the highest version of the state's representation in snapshots that this release reads.
	Format = exportVersionTimed
	// HashFormat is the format that last changed the function [State.Hash].
	HashFormat = exportVersion
)

// Comparable reports whether this release computes the same hash as the writer of a state of the given format.
func Comparable(format uint32) bool { return format >= HashFormat && format <= Format }

// Format returns the version in which the state is exported, which is the oldest version that can represent the state.
func (s *State) Format() uint32 { return uint32(versionFor(s.store.TimedSince())) }

func versionFor(since mvcc.TimeMark) byte {
	if since == (mvcc.TimeMark{}) {
		return exportVersion
	}
	return exportVersionTimed
}

const (
	memberLearner byte = 1 << iota
	memberRemoved      // a removed member: only its id is stored
)

// Exporter produces the records of a snapshot one at a time, for a snapshot.Writer. It holds an immutable View and
// a copy of each member's record of applied requests (its deduplication window), so the State may continue to
// change during the export.
type Exporter struct {
	view    *View
	hash    uint64
	known   bool
	members []memberRow // copies of the member table's rows, including the deduplication windows
	removed []uint64
	roles   []*auth.Role
	users   []*auth.User

	parts []func(e *Exporter, buf []byte) ([]byte, bool)
	names []string
	at    int // index of the next record within the current section

	leases []Lease // leases that takeLeases has fetched and that are not exported yet
	after  int64   // ID of the last lease that takeLeases has fetched
	kv     *mvcc.Exporter
	stream bool  // drop the view when the keys are reached; set by Stream
	main   int64 // main revision of the last key version exported
}

// Export starts an export of the current state. The call is cheap: it calls View and Hash, and copies up to 8 KiB
// per member. [Exporter.Next] does the remaining work, and may run on any goroutine.
func (s *State) Export() *Exporter {
	e := &Exporter{view: s.View(), hash: s.Hash(), known: s.members.known, removed: s.members.removed}
	for _, row := range s.members.rows {
		frozen := *row
		frozen.window = row.window.clone()
		e.members = append(e.members, frozen)
	}
	e.roles, e.users = authRows(e.view.auth)
	e.names = []string{sectionMeta, sectionRoles, sectionUsers, sectionMembers, sectionWindows, sectionAlarms, sectionLeases, sectionKV}
	e.parts = []func(*Exporter, []byte) ([]byte, bool){
		(*Exporter).meta, (*Exporter).role, (*Exporter).user, (*Exporter).member, (*Exporter).window, (*Exporter).alarm, (*Exporter).lease, (*Exporter).version,
	}
	return e
}

// View returns a view of the exported state.
func (e *Exporter) View() *View { return e.view }

// Stream reduces the memory that a long export retains. Keys and values are the last section of a snapshot. Stream
// makes the exporter drop its View on reaching that section, so that data can be freed as it is exported. From that
// point on, [Exporter.View] returns nil.
func (e *Exporter) Stream() { e.stream = true }

// Retained returns the bytes of keys and values that the State has dropped, but that stay in memory because the
// exporter has yet to export them.
func (e *Exporter) Retained() int64 {
	if e.kv == nil {
		return 0
	}
	return e.kv.Retained()
}

// Close releases an export that hasn't been read to the end.
func (e *Exporter) Close() {
	if e.kv != nil {
		e.kv.Close()
	}
	e.view, e.parts = nil, nil
}

// Hash returns the exported State's Hash.
func (e *Exporter) Hash() uint64 { return e.hash }

// Next appends the next record to buf, and returns the result together with the name of the record's snapshot
// section. ok is false after the last record.
//
// The first call for the final section (keys and values) is slow: it walks the whole key index, at a fraction of a
// microsecond per key.
func (e *Exporter) Next(buf []byte) (section string, record []byte, ok bool) {
	for len(e.parts) > 0 {
		if record, ok := e.parts[0](e, buf); ok {
			e.at++
			return e.names[0], record, true
		}
		e.parts, e.names, e.at = e.parts[1:], e.names[1:], 0
	}
	return "", nil, false
}

func (e *Exporter) meta(b []byte) ([]byte, bool) {
	if e.at > 0 {
		return nil, false
	}
	b = binary.AppendUvarint(append(b, versionFor(e.view.KV.TimedSince())), e.view.applied)
	b = binary.AppendUvarint(b, e.view.term)
	b = binary.AppendUvarint(binary.AppendUvarint(b, e.view.auth.Revision()), e.view.auth.EnabledAt())
	b = appendBool(b, e.known)
	return binary.LittleEndian.AppendUint64(b, e.hash), true
}

func (e *Exporter) member(b []byte) ([]byte, bool) {
	if e.at >= len(e.members) {
		return e.removedMember(b)
	}
	m := &e.members[e.at]
	b = binary.LittleEndian.AppendUint64(b, m.ID)
	b = binary.LittleEndian.AppendUint64(b, m.incarnation)
	var flags byte
	if m.Learner {
		flags |= memberLearner
	}
	b = appendBytes(append(b, flags), m.Name)
	return appendStrings(appendStrings(b, m.PeerURLs), m.ClientURLs), true
}

func (e *Exporter) removedMember(b []byte) ([]byte, bool) {
	at := e.at - len(e.members)
	if at >= len(e.removed) {
		return nil, false
	}
	b = binary.LittleEndian.AppendUint64(b, e.removed[at])
	b = binary.LittleEndian.AppendUint64(b, 0)
	return append(b, memberRemoved, 0, 0, 0), true
}

// window appends to b the snapshot record for the next member's deduplication window (its set of applied requests).
// It skips empty windows, and returns false if no window is left.
func (e *Exporter) window(b []byte) ([]byte, bool) {
	for ; e.at < len(e.members); e.at++ {
		if m := &e.members[e.at]; !m.window.empty() {
			return m.window.append(binary.LittleEndian.AppendUint64(b, m.ID)), true
		}
	}
	return nil, false
}

func (w *window) append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, w.incarnation)
	b = binary.AppendUvarint(binary.AppendUvarint(b, w.boot), w.high)
	if w.high == 0 {
		return b
	}
	for _, word := range w.bits {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	return append(b, make([]byte, 8*(windowWords-len(w.bits)))...) // the format always has the full-size bitmap
}

func (e *Exporter) alarm(b []byte) ([]byte, bool) {
	if e.at == len(e.view.alarms) {
		return nil, false
	}
	a := e.view.alarms[e.at]
	return append(binary.LittleEndian.AppendUint64(b, a.Member), byte(a.Kind)), true
}

// leaseBatch is the number of leases that an Exporter fetches from the lease table at a time.
const leaseBatch = 256

func (e *Exporter) lease(b []byte) ([]byte, bool) {
	if len(e.leases) == 0 {
		e.takeLeases()
	}
	if len(e.leases) == 0 {
		return nil, false
	}
	l := e.leases[0]
	e.leases = e.leases[1:]
	b = binary.AppendVarint(binary.AppendVarint(b, l.ID), l.TTL)
	return binary.AppendUvarint(binary.AppendVarint(b, l.Remaining), l.Since), true
}

func (e *Exporter) takeLeases() {
	var batch []Lease
	take := func(l Lease) bool {
		if e.at == 0 || l.ID != e.after {
			batch = append(batch, l)
		}
		return len(batch) < leaseBatch
	}
	if e.at == 0 {
		e.view.leases.byID.Ascend(take)
	} else {
		e.view.leases.byID.AscendFrom(Lease{ID: e.after}, take)
	}
	e.leases = batch
	if len(batch) > 0 {
		e.after = batch[len(batch)-1].ID
	}
}

func (e *Exporter) version(b []byte) ([]byte, bool) {
	if e.kv == nil {
		keys := e.view.KV
		if e.stream {
			e.view = nil
		}
		e.kv = keys.Exporter()
		return appendStoreMeta(b, e.kv.Meta()), true
	}
	r, ok := e.kv.Next()
	if !ok {
		return nil, false
	}
	b = appendAttribution(appendVersion(b, &r, e.main), &r.Attribution)
	e.main = r.Revision.Main
	return b, true
}

func appendStoreMeta(b []byte, m mvcc.SnapshotMeta) []byte {
	b = binary.AppendVarint(binary.AppendVarint(b, m.Revision), m.CompactRevision)
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.Keys), m.Records)
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, m.Chain), m.Live)
	switch {
	case versionFor(m.TimedSince) == exportVersionTimed:
		b = binary.AppendVarint(b, m.Raised)
		b = binary.AppendVarint(binary.AppendVarint(b, m.TimedSince.Revision), m.TimedSince.Time)
	case m.Raised > 0:
		b = binary.AppendVarint(b, m.Raised)
	}
	return b
}

func appendAttribution(b []byte, a *mvcc.Attribution) []byte {
	if a.Time == 0 {
		return b
	}
	b = appendBytes(binary.AppendUvarint(b, uint64(a.Time)), a.User)
	return binary.AppendVarint(b, a.Lease)
}

func appendVersion(b []byte, r *mvcc.Record, main int64) []byte {
	b = binary.AppendUvarint(b, r.Rank)
	b = binary.AppendUvarint(b, uint64(r.Revision.Main-main))
	b = binary.AppendUvarint(b, uint64(r.Revision.Sub))
	b = appendBytes(binary.AppendUvarint(b, uint64(r.Version)), r.Key)
	if r.Version == 0 {
		return b
	}
	b = binary.AppendUvarint(b, uint64(r.Revision.Main-r.CreateRevision))
	return appendBytes(binary.AppendVarint(b, r.Lease), r.Value)
}
