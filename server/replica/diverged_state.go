package replica

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// ErrOutvoted means that this member's state has diverged: its state hash differs from the majority's.
var ErrOutvoted = errors.New("replica: this member's state differs from that of a majority")

func divergedError(cfg *Config, at raft.Index) error {
	return fmt.Errorf("%w after entry %d. All members applied the same commands, so the cause is faulty memory or a bug. "+
		"The data in %s can't be trusted; the member must rejoin and resynchronize from its peers. Test this machine's memory", ErrOutvoted, at, cfg.Dir)
}

// outvotedState tracks the shutdown of a member whose state has diverged. A leader first transfers
// leadership, so that clients don't have to wait for an election.
type outvotedState struct {
	at    raft.Index // entry after which the state differs; 0 if it hasn't diverged
	until uint64     // tick at which the member exits even if it is still the leader
	ended bool
}

// outvotedBy records that the driver's comparison of state hashes found this member to have diverged.
func (c *Core) outvotedBy(ev OutvotedEvent) {
	if c.outvoted.at == 0 {
		c.outvoted = outvotedState{at: ev.At.Index, until: c.now + uint64(2*c.cfg.ElectionTicks)}
	}
}

// checkOutvoted fences the disk of a diverged member and exits. A leader does so only after it has
// transferred leadership or the time for the transfer has run out.
func (c *Core) checkOutvoted(out *Output) {
	o := &c.outvoted
	if o.at == 0 || o.ended || c.node.Role() == raft.Leader && c.now < o.until {
		return
	}
	o.ended = true
	c.fenceAndExit(raft.PeerMark{Match: o.at}, divergedError(&c.cfg, o.at), out)
}

// isOutvoted reports whether a fence record (see Core.fenceAndExit) indicates a diverged state.
func isOutvoted(own raft.PeerMark) bool { return own.Boot == 0 && own.Match > 0 }

// checkOutvotedBefore returns an error if the superblock records a diverged state. It is used when the
// WAL can't be opened, and its error takes precedence: copies of entries would repair the WAL but not
// the state, and this member's snapshots must not be used to repair a peer.
func checkOutvotedBefore(cfg *Config) error {
	for _, p := range wal.Remembered(cfg.FS, cfg.logDir()) {
		if p.ID == cfg.Member && isOutvoted(p) {
			return divergedError(cfg, p.Match)
		}
	}
	return nil
}
