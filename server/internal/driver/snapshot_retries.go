package driver

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// This file paces the transfers of a snapshot that doesn't fit on a follower's disk. Each such transfer fills the disk,
// and is then deleted. Only the follower knows the cause, and sees that it has room again, so the follower decides when to
// try: the leader keeps offering its snapshot, and the follower declines most offers before any byte is sent.

// errDeclined is the follower's response to an offer that it doesn't try.
var errDeclined = fmt.Errorf("%w: the last transfer found the disk full, and no space has appeared since", tcp.ErrDeclined)

const (
	// declineElections is the delay after the second failed transfer, in election timeouts. The delay then doubles, up to
	// declineDoublingsMax times. The first failure has no delay, because a follower makes room in two steps
	// (member/internal/snapshotpolicy/reclaim.go).
	declineElections    = 5
	declineDoublingsMax = 6
	// gainBytesMax is the growth of the free space that always justifies a transfer. Less than the missing bytes can
	// suffice, because a failed transfer makes the follower release files.
	gainBytesMax = 16 << 20
)

// room is a follower's disk at the time of an offer.
type room struct {
	freeBytes int64 // on the volume of the snapshots; 0 if unknown
	walFull   bool
}

func (m *Member) measureRoom() room {
	r := room{walFull: m.published.conditions.Load().Has(condition.DiskFull)}
	if m.set.Seams.FS == nil {
		r.freeBytes, _ = platform.FreeBytes(m.set.MemberDir)
	}
	return r
}

// transferBackoff is a follower's record of the consecutive transfers that have found no room.
type transferBackoff struct {
	election time.Duration
	failures int
	// leastBytes is the size of the smallest snapshot that has failed.
	leastBytes int64
	// before is the room at the start of the last transfer. The room after a failure would mislead, because some file
	// systems release the space of a deleted file late.
	before       room
	missingBytes int64 // of the last transfer
	notBefore    time.Time
}

// admit reports whether the follower tries to store a snapshot of the given size. If so, a call of end must follow.
func (b *transferBackoff) admit(now time.Time, bytes int64, r room) bool {
	if bytes < b.leastBytes {
		b.failures = 0
	}
	if b.failures > 0 && now.Before(b.notBefore) && !b.hasMoreRoom(r) {
		return false
	}
	if b.failures == 0 {
		b.leastBytes = bytes
	}
	b.before = r
	return true
}

// hasMoreRoom reports whether space has appeared since the last transfer began. The WAL also shows space that the file
// system doesn't report, such as a raised quota.
func (b *transferBackoff) hasMoreRoom(r room) bool {
	return r.freeBytes-b.before.freeBytes > min(b.missingBytes/2, gainBytesMax) || b.before.walFull && !r.walFull
}

// end records the outcome of a transfer. Any outcome but a full disk ends the series of failures.
func (b *transferBackoff) end(now time.Time, missingBytes int64, err error) {
	if !errors.Is(err, disk.ErrNoSpace) {
		b.failures = 0
		return
	}
	b.missingBytes = missingBytes
	b.notBefore = now
	if b.failures > 0 {
		b.notBefore = now.Add(declineElections * b.election << (b.failures - 1))
	}
	b.failures = min(b.failures+1, declineDoublingsMax+1)
}

// refusedOffers is a leader's record of the followers that have refused their last snapshot. Further refusals are not
// logged, and each delays the next offer. Any goroutine may call the methods.
type refusedOffers struct {
	pause     time.Duration
	followers sync.Map // the keys are raft.NodeIDs
}

func (r *refusedOffers) has(follower raft.NodeID) bool {
	_, found := r.followers.Load(follower)
	return found
}

// note records the outcome of a transfer, and reports whether the follower has refused twice in a row.
func (r *refusedOffers) note(follower raft.NodeID, err error) (again bool) {
	var refusal *transport.Refusal
	if !errors.As(err, &refusal) || refusal.Code != transport.RefusedSnapshot {
		r.followers.Delete(follower)
		return false
	}
	_, again = r.followers.Swap(follower, nil)
	return again
}
