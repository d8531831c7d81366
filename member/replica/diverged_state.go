package replica

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// ErrDiverged means that this member's state has diverged: its state hash differs from the majority's. It is the
// member's fatal error. Until the exit, it is also the error of a refused [Request], which then had no effect.
var ErrDiverged = errors.New("replica: this member's state differs from that of a majority")

func divergedError(cfg *Config, at raft.Index) error {
	return fmt.Errorf("%w after entry %d. All members applied the same commands, so the cause is faulty memory or a bug. "+
		"The data in %s can't be trusted; the member must rejoin and resynchronize from its peers. Test this machine's memory", ErrDiverged, at, cfg.Dir)
}

// verdict records that this member has diverged. From then on, the member's state must not reach a client or a peer,
// however long the disk delays the exit. The actors share the verdict, so that it overtakes the apply actor's queue.
type verdict struct{ diverged atomic.Bool }

// screen returns the reply that a client may get. A write with a withheld result has taken effect, so its error
// is ambiguous.
func (v *verdict) screen(reply Reply) Reply {
	switch {
	case reply.Err != nil || !v.diverged.Load():
		return reply
	case reply.Result != nil:
		return Reply{Err: ErrStopped}
	}
	return Reply{Err: ErrDiverged}
}

// resignLeases ends the lease duties of a diverged leader, whose state may lack a lease or have a wrong TTL. Followers
// repeat their lease requests until the next leader responds, and that leader restarts every lease.
func (a *Apply) resignLeases() {
	if a.leadTerm != 0 && a.verdict.diverged.Load() {
		a.leadTerm = 0
		a.lessor.Follow()
	}
}

// divergence tracks the shutdown of this member after its state hash was found to differ from the majority's. A
// leader first transfers leadership, so that clients don't have to wait for an election.
type divergence struct {
	at    raft.Index // entry after which the state differs; 0 if it hasn't diverged
	until uint64     // tick at which the member exits even if it is still the leader
	ended bool
}

// onDiverged begins this member's shutdown after the driver has found that its state hash differs from the
// majority's. A leader gets two election timeouts to transfer leadership. Until then it still orders the writes and
// reads that followers forward, because a refusal would stop the healthy majority. Each follower computes their results
// from its own state.
func (c *Core) onDiverged(ev DivergedEvent) {
	if c.diverged.at == 0 {
		c.verdict.diverged.Store(true)
		c.diverged = divergence{at: ev.At.Index, until: c.now + uint64(2*c.cfg.ElectionTicks)}
	}
}

// checkDiverged shuts this member down if its state has diverged from the majority's, and marks the disk so that the
// member can't restart from it. A leader first waits until it has transferred leadership or the time for the transfer
// has run out.
func (c *Core) checkDiverged(out *Output) {
	o := &c.diverged
	if o.at == 0 || o.ended || c.node.Role() == raft.Leader && c.now < o.until {
		return
	}
	o.ended = true
	c.fenceAndExit(raft.HighWaterMark{Match: o.at}, divergedError(&c.cfg, o.at), out)
}

// isDiverged reports whether a fence record says that this member's state diverged from the majority's. A fence
// record stores why the disk must not be used again (see Core.fenceAndExit).
func isDiverged(own raft.HighWaterMark) bool { return own.Boot == 0 && own.Match > 0 }

// checkDivergedBefore returns an error if an earlier run recorded in the WAL's superblock that this member's state
// diverged from the majority's. It is called when the WAL can't be opened, and the divergence is then reported
// instead of the WAL's error. Fetching intact entries from a peer would repair the WAL but not the state, and this
// member's snapshots must not be used to repair a peer.
func checkDivergedBefore(cfg *Config) error {
	for _, p := range wal.Remembered(cfg.FS, cfg.logDir()) {
		if p.ID == cfg.Member && isDiverged(p) {
			return divergedError(cfg, p.Match)
		}
	}
	return nil
}
