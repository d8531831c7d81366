package mvcc

import (
	"errors"
	"fmt"
	"sync/atomic"
)

// Revision identifies one change. Main counts the transactions that changed something, and Sub counts
// the changes within one transaction (etcd API guarantees). An empty store is at revision 1.
type Revision struct {
	Main, Sub int64
}

// Less orders revisions by Main, then Sub.
func (r Revision) Less(o Revision) bool {
	return r.Main < o.Main || r.Main == o.Main && r.Sub < o.Sub
}

// String prints main.sub.
func (r Revision) String() string { return fmt.Sprintf("%d.%d", r.Main, r.Sub) }

// KeyValue is one version of a key. Key and Value are immutable and may be
// shared: never modify them.
type KeyValue struct {
	Key, Value     []byte
	CreateRevision int64 // main revision of the put that created the key
	ModRevision    int64 // main revision of this version
	Version        int64 // 1 at creation, incremented by each put; 0 in a delete event
	Lease          int64 // 0: none
}

// Errors of commands and watches. Every replica returns the same error for the same command.
var (
	ErrCompacted       = errors.New("mvcc: required revision has been compacted")
	ErrFutureRevision  = errors.New("mvcc: required revision is a future revision")
	ErrKeyNotFound     = errors.New("mvcc: key not found") // a put with IgnoreValue or IgnoreLease of a missing key
	ErrEmptyKey        = errors.New("mvcc: the key of a put is empty; use a key of at least one byte")
	ErrLeaseNotFound   = errors.New("mvcc: requested lease not found")
	ErrWatcherRange    = errors.New("mvcc: watcher range is empty")
	ErrDuplicateWatch  = errors.New("mvcc: duplicate watch ID provided on the WatchStream")
	ErrWatchStreamGone = errors.New("mvcc: watch stream is closed")
)

// SortTarget names the field a range is sorted by.
type SortTarget uint8

const (
	SortByKey SortTarget = iota
	SortByVersion
	SortByCreate
	SortByMod
	SortByValue
)

// SortOrder is the direction of a sort. As in etcd, SortNone behaves like SortAscend if the target is not the key.
type SortOrder uint8

const (
	SortNone SortOrder = iota
	SortAscend
	SortDescend
)

// RangeRequest reads the keys in [Key, End) at Revision.
//
// An empty End selects only Key. An End of "\x00" selects all keys ≥ Key, or every key if Key is also
// "\x00". A Revision ≤ 0 means the current revision, a Limit ≤ 0 means no limit, and a revision filter
// of 0 is disabled. Neither Limit nor the filters affect the result's Count.
type RangeRequest struct {
	Key, End          []byte
	Limit             int64
	Revision          int64
	SortOrder         SortOrder
	SortTarget        SortTarget
	Serializable      bool // ignored here; the caller uses it to choose the view
	KeysOnly          bool
	CountOnly         bool
	MinModRevision    int64
	MaxModRevision    int64
	MinCreateRevision int64
	MaxCreateRevision int64
}

// RangeResult is the result of a [RangeRequest]. Revision is the store's current revision, even for a
// read at an earlier revision.
type RangeResult struct {
	KVs      []KeyValue
	More     bool
	Count    int64
	Revision int64
}

// PutRequest sets a key. IgnoreValue keeps the current value, and IgnoreLease the current lease. With
// either, the put fails with [ErrKeyNotFound] if the key doesn't exist.
type PutRequest struct {
	Key, Value  []byte
	Lease       int64
	PrevKV      bool
	IgnoreValue bool
	IgnoreLease bool
}

// PutResult is the result of a [PutRequest]. Prev is the replaced version, if there was one and PrevKV was set.
type PutResult struct {
	Prev     *KeyValue
	Revision int64
}

// DeleteRangeRequest deletes the keys in [Key, End). The range is interpreted as in [RangeRequest].
type DeleteRangeRequest struct {
	Key, End []byte
	PrevKV   bool
}

// DeleteRangeResult is the result of a [DeleteRangeRequest]. If no key was deleted, the revision is unchanged.
type DeleteRangeResult struct {
	Deleted  int64
	Prev     []KeyValue
	Revision int64
}

// CompareTarget is the field of a key that a [Compare] tests. The values are those of etcd's Compare message.
type CompareTarget uint8

const (
	CompareVersion CompareTarget = iota
	CompareCreate
	CompareMod
	CompareValue
	CompareLease
)

// CompareOp is the operator of a [Compare]. The values follow etcd's Compare message.
type CompareOp uint8

const (
	CompareEqual CompareOp = iota
	CompareGreater
	CompareLess
	CompareNotEqual
	// CompareUnknown represents any operator that etcd doesn't define. As in etcd, it evaluates to true.
	CompareUnknown
)

// Compare is one condition of a transaction. If End is set, the condition must hold for every key in
// the range. Deleted keys don't count, and an empty range is treated as one missing key. A missing key's revisions, version and
// lease are 0. A CompareValue on a missing key is always false, even with CompareNotEqual.
type Compare struct {
	Op       CompareOp
	Target   CompareTarget
	Key, End []byte
	Number   int64  // the operand for all targets except CompareValue
	Value    []byte // for CompareValue
}

// Op is one operation of a transaction. Exactly one field must be set. If none is, the transaction
// fails with [ErrKeyNotFound], as in etcd.
type Op struct {
	Range  *RangeRequest
	Put    *PutRequest
	Delete *DeleteRangeRequest
	Txn    *TxnRequest
}

// TxnRequest executes Success if all comparisons hold, and Failure otherwise. The comparisons of nested
// transactions are also evaluated against the state before the outermost transaction. All validation
// precedes all writes, so a failed transaction changes nothing. All writes share one main revision.
type TxnRequest struct {
	Compare []Compare
	Success []Op
	Failure []Op
}

// OpResult is the result of the [Op] at the same position in the executed branch.
type OpResult struct {
	Range  *RangeResult
	Put    *PutResult
	Delete *DeleteRangeResult
	Txn    *TxnResult
}

// TxnResult is the result of a [TxnRequest].
type TxnResult struct {
	Succeeded bool
	Ops       []OpResult
	Revision  int64
}

// Leases is the store's interface to the lease table: writes check that a lease exists, and report
// which keys are attached to it. Only the writer calls it, in the same order on every replica.
//
// A key argument is valid only during the call, and must be copied to be kept. A put that doesn't
// change a key's lease calls neither Attach nor Detach. A put that does change it calls Detach before
// Attach.
//
// Leases may be nil if no key has a lease. A write that must call a nil Leases panics, and leaves the store unusable.
type Leases interface {
	Exists(id int64) bool
	Attach(id int64, key []byte)
	Detach(id int64, key []byte)
}

// EventType distinguishes a put from a deletion.
type EventType uint8

const (
	EventPut EventType = iota
	EventDelete
)

// Event is one change as watchers see it. A delete's KV has only Key and
// ModRevision. Events are shared between watchers: never modify them.
type Event struct {
	Type EventType
	KV   KeyValue
	// Prev is the previous version. It is nil if there was none, if it has been compacted, or if the
	// watcher didn't request it.
	Prev *KeyValue

	encoded atomic.Pointer[[]byte]
}

// Encoded returns encode(e) and caches the result, so that an event shared by many watchers is usually
// encoded only once. All callers must pass the same pure function. Encoded is safe for concurrent use.
func (e *Event) Encoded(encode func(*Event) []byte) []byte {
	if b := e.encoded.Load(); b != nil {
		return *b
	}
	b := encode(e)
	e.encoded.Store(&b)
	return b
}

// StreamID identifies a client's watch stream, and WatchID a watcher within a stream.
type StreamID uint64
type WatchID int64

// AutoWatchID asks [Hub.Create] to assign the next free ID, starting at 0. An ID that it has assigned
// is not reused after the watcher is canceled.
const AutoWatchID WatchID = -1

// NoWatchID is the ID in responses that don't refer to one watcher: a failed create, or a progress
// notification for the whole stream.
const NoWatchID WatchID = -1

// WatchRequest creates a watcher for [Key, End). The range is interpreted as in [RangeRequest]. A
// StartRevision of 0 starts after the current revision. A future StartRevision delivers no events
// before that revision.
type WatchRequest struct {
	Key, End       []byte
	StartRevision  int64
	ID             WatchID // AutoWatchID or the client's choice
	PrevKV         bool
	NoPut          bool
	NoDelete       bool
	ProgressNotify bool
	Fragment       bool
}

// WatchResponse is a response to send on a watch stream. It has one of five forms: Created; Canceled;
// both, with a CancelReason, for a failed create; Events; or none of these, for a progress
// notification.
//
// All events of one revision are in one response, or in consecutive responses of which all but the last
// have Fragment set. The events and their slice may be shared with other watchers, and must not be
// modified.
type WatchResponse struct {
	ID              WatchID // NoWatchID for a failed create or for the stream's progress
	Created         bool
	Canceled        bool
	CompactRevision int64 // set with Canceled if the watcher needs compacted history
	CancelReason    string
	Events          []*Event
	Fragment        bool
	// Revision is the watcher's position, in a response with events or a progress notification: no matching event
	// up to Revision is still to come, except in further fragments, which have the same Revision. A creation or
	// cancellation has the store's revision, or 0 if CompactRevision is set.
	Revision int64
}
