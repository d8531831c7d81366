package upkeep

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/peerhttp"
	"github.com/holdfast-db/holdfast/server/settings"
)

// ErrInconsistent means that this member's data differs from that of the others.
var ErrInconsistent = errors.New("found data inconsistency with peers")

// corruptionCheck compares this member's data with that of the others.
//
// All members apply the same log. So if two members have compacted at the same
// revision, their data has the same hash (HashKV) at each later revision. If it
// hasn't, the memory or disk of one of them has failed, or this program.
//
// There are three checks: a member's before it serves, and two that the leader
// runs at intervals. If the leader finds a difference it raises the alarm
// CORRUPT. Nothing is written then until an operator has replaced the member
// and disarmed the alarm.
//
// etcd's rules decide which member a check blames and which cases it postpones
// (corruption_rules.go).
type corruptionCheck struct {
	log  *slog.Logger
	self uint64
	// own hashes this member's data at a revision; 0 means the current one.
	own func(ctx context.Context, revision int64) (peerhttp.Hash, error)
	// others asks all other members; a Hash has an Err if its member didn't answer.
	others func(ctx context.Context, revision int64) []peerhttp.Hash
	// catchUp returns once this member has applied all writes that were acknowledged before the call.
	catchUp func(ctx context.Context) error
	// compactions returns the latest compactions with their hashes.
	compactions func(ctx context.Context) ([]mvcc.CompactionHash, error)
	// alarm raises CORRUPT for a member; 0 means none in particular.
	alarm func(member uint64)

	agreed int64 // the latest compaction whose hash all members agree on
}

// newCorruptionCheck returns a check of member; hashes asks all other members.
func newCorruptionCheck(set *settings.Settings, log *slog.Logger, member Member, hashes func(context.Context, int64) []peerhttp.Hash) *corruptionCheck {
	return &corruptionCheck{
		log: log, self: set.Member, others: hashes,
		own: func(ctx context.Context, revision int64) (peerhttp.Hash, error) {
			return peerhttp.HashAt(ctx, member, set.Member, revision)
		},
		catchUp: func(ctx context.Context) error {
			_, err := member.View(ctx, true)
			return err
		},
		compactions: func(ctx context.Context) ([]mvcc.CompactionHash, error) {
			view, err := member.View(ctx, false)
			if err != nil {
				return nil, err
			}
			return view.KV.CompactionHashes(), nil
		},
		alarm: func(culprit uint64) { raiseCorrupt(set, log, member, culprit) },
	}
}

func raiseCorrupt(set *settings.Settings, log *slog.Logger, member Member, culprit uint64) {
	log.Error("raising an alarm", "alarm", state.AlarmCorrupt.String(), "from", settings.Hex(culprit))
	ctx, cancel := context.WithTimeout(context.Background(), set.RequestTimeout())
	defer cancel()
	// After an error the next check finds the same difference and tries again.
	if _, err := member.Propose(ctx, &state.AlarmRequest{Activate: true, Member: culprit, Kind: state.AlarmCorrupt}); err != nil {
		log.Warn("cannot raise the alarm", "alarm", state.AlarmCorrupt.String(), "error", err.Error())
	}
}

// CheckAtStart compares the data of a restarted member with that of the others,
// if the feature gate InitialCorruptCheck is on. After an error the member must
// not serve.
func (u *Upkeep) CheckAtStart() error {
	if !u.set.Gates["InitialCorruptCheck"] {
		return nil
	}
	timeout := u.set.RequestTimeout()
	u.log.Info("starting initial corruption check", "local-member-id", settings.Hex(u.set.Member), "timeout", timeout.String())
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := u.corruption.initial(ctx); err != nil {
		u.log.Error("checkInitialHashKV failed", "error", err.Error())
		return err
	}
	u.log.Info("initial corruption checking passed; no corruption", "local-member-id", settings.Hex(u.set.Member))
	return nil
}

// checkCorruption runs the leader's checks until the member stops. They share a
// goroutine, because each reads all data.
func (u *Upkeep) checkCorruption() {
	var data, compactions <-chan time.Time // nil: never
	if every := u.set.CorruptCheckTime; every > 0 {
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		data = ticker.C
		u.log.Info("enabled corruption checking", "local-member-id", settings.Hex(u.set.Member), "interval", every.String())
	}
	every := u.set.CompactHashCheckTime
	if u.set.Gates["CompactHashCheck"] {
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		compactions = ticker.C
	}
	for {
		select {
		case <-u.stopping:
			return
		case <-data:
			u.runIfLeader(u.corruption.periodic)
		case <-compactions:
			u.runIfLeader(u.corruption.ofCompactions)
		}
	}
}

// runIfLeader runs a check if this member leads.
func (u *Upkeep) runIfLeader(check func(context.Context) error) {
	if u.member.Status().Raft.Role != raft.Leader {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	u.work.Go(func() {
		select {
		case <-u.stopping:
			cancel()
		case <-ctx.Done():
		}
	})
	if err := check(ctx); err != nil && ctx.Err() == nil {
		u.log.Warn("failed to check hash KV", "error", err.Error())
	}
}

// initial compares this member with its peers at its own revision.
func (c *corruptionCheck) initial(ctx context.Context) error {
	mine, err := c.own(ctx, 0)
	if err != nil {
		return fmt.Errorf("%s failed to fetch hash (%w)", settings.Hex(c.self), err)
	}
	if c.differs(mine, c.others(ctx, mine.At)) {
		return fmt.Errorf("%s %w", settings.Hex(c.self), ErrInconsistent)
	}
	return nil
}

// periodic compares all members at this member's revision.
func (c *corruptionCheck) periodic(ctx context.Context) error {
	first, err := c.own(ctx, 0)
	if err != nil {
		return err
	}
	peers := c.others(ctx, first.At)
	if err := c.catchUp(ctx); err != nil {
		return err
	}
	second, err := c.own(ctx, 0)
	if err != nil {
		return err
	}
	if culprit, found := c.culprit(first, second, peers); found {
		c.alarm(culprit)
	}
	answered := len(peers) - countErrors(peers)
	c.log.Info("finished peer corruption check", "number-of-peers-checked", answered)
	return nil
}

// ofCompactions compares the hashes of compactions, the latest first, until all
// members have answered for one. Older ones would add nothing.
func (c *corruptionCheck) ofCompactions(ctx context.Context) error {
	c.log.Info("starting compact hash check", "local-member-id", settings.Hex(c.self))
	hashes, err := c.compactions(ctx)
	if err != nil {
		return err
	}
	checked := 0
	for _, h := range slices.Backward(hashes) {
		if h.Revision <= c.agreed {
			break
		}
		mine := peerhttp.Hash{Member: c.self, Hash: h.Hash, Compacted: h.CompactRevision, At: h.Revision}
		checked++
		if peers := c.others(ctx, h.Revision); len(peers) > 0 && c.compareCompaction(mine, peers) {
			break
		}
	}
	c.log.Info("finished compaction hash check", "number-of-hashes-checked", checked)
	return nil
}
