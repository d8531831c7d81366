package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// markTTL is the TTL, in seconds, of the lease that precedes a fence without its own ID. That lease must last until the
// fence is raised.
const markTTL = 300

// raiseOwn raises the fence, and records the evidence for checkOwn; see the package comment.
func (s *step) raiseOwn(c *cluster) error {
	f := fence(s.journal.Fence)
	if f != importedFence {
		return f.raise(c)
	}
	m := c.members[0]
	_, err := ask(m, func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) { return m.Grant(ctx, markTTL) })
	if err != nil {
		return err
	}
	if err := s.recordLeases(m); err != nil { // for an interruption before the second record
		return err
	}
	if err := f.raise(c); err != nil {
		return err
	}
	return s.recordLeases(m)
}

func (s *step) recordLeases(m *member) error {
	now := newFacts(0)
	if err := now.readLeases(m); err != nil {
		return err
	}
	s.journal.FencedLeases = slices.Sorted(maps.Keys(now.Leases))
	return s.journal.enter(s.journal.Phase)
}

// checkOwn refuses an alarm that has the fence's ID, but that a corruption check or a later migration may have raised.
func (s *step) checkOwn(c *cluster) error {
	j := s.journal
	if fence(j.Fence) != importedFence {
		return nil
	}
	hash, err := c.commonHash()
	if errors.Is(err, errDiverged) {
		return fmt.Errorf("%w\nthe alarm stays, because it may report that difference: run holdfast status for the next step", err)
	}
	if err != nil {
		return err
	}
	now := newFacts(hash.Header.Revision)
	if err := now.readLeases(c.members[0]); err != nil {
		return err
	}
	for _, id := range j.FencedLeases {
		delete(now.Leases, id)
	}
	if len(now.Leases) == 0 && (j.Old == nil || j.Old.Revision == now.Revision) {
		return nil
	}
	return fmt.Errorf("the cluster has accepted writes or granted leases since this migration fenced it, so its alarm may have been raised later, and stays: if another migration has begun, continue in that migration's directory; "+
		"if none has, and holdfast status shows no corruption, run holdfast alarm disarm, and then `%s`", s.command("abort"))
}
