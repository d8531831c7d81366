package driver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
	"github.com/holdfast-db/holdfast/server/internal/token"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// slowWrite is the wait after which a write that its client abandons counts as failed. An earlier cancellation says
// nothing about the cluster, but later ones must count: most clients give up on a stalled cluster before the member does.
const slowWrite = 500 * time.Millisecond

// Propose implements api.Backend.
func (m *Member) Propose(ctx context.Context, body state.Body) (*state.Result, error) {
	return m.propose(ctx, budget.FlowOf(ctx), body)
}

func (m *Member) propose(ctx context.Context, flow *replica.Flow, body state.Body) (*state.Result, error) {
	encoded, err := state.EncodeBody(body)
	if err != nil {
		return nil, fmt.Errorf("server: validated request cannot be encoded: %w", err)
	}
	if len(encoded) > m.set.RequestBytesMax() {
		return nil, api.ErrTooLarge
	}
	began := time.Now()
	m.metrics.Pending.Add(1)
	c := m.newCall(replica.Request{Kind: replica.Write, Body: encoded, Caller: api.CallerOf(ctx), Client: ctx, Flow: flow})
	if state.IsLeaseRevoke(encoded) {
		c.request.Client = nil // a client often revokes its lease as it exits, and its successor waits for that revocation
	}
	m.tracer.Event(ctx, "Send raft proposal")
	reply, err := c.submit(ctx)
	m.metrics.Pending.Add(-1)
	m.metrics.Proposed(body, reply.Result, err, time.Since(began))
	if err != nil {
		if err != ctx.Err() || time.Since(began) > slowWrite {
			m.metrics.ProposalsFailed.Inc()
		}
		return nil, err
	}
	m.tracer.Event(ctx, "Receive raft result")
	return reply.Result, nil
}

// RangeTook implements api.Backend.
func (m *Member) RangeTook(ok bool, took time.Duration) { m.metrics.Ranged(ok, took) }

// slowRead is the duration above which a linearizable read counts as slow in the metrics. The value is the time
// after which etcd repeats a read's request to the leader (ReadIndex).
const slowRead = 500 * time.Millisecond

// View implements api.Backend.
func (m *Member) View(ctx context.Context, linearizable bool) (*state.View, error) {
	request := replica.Request{Kind: replica.Read}
	if linearizable {
		began := time.Now()
		reply, err := m.ask(ctx, request)
		// Retry if the leader changed during the read. etcd leaves this retry to the client, but its Go client
		// (client/v3) doesn't repeat a read-only transaction.
		for err == replica.ErrLeaderChanged && time.Since(began) < m.set.RequestTimeout() {
			reply, err = m.ask(ctx, request)
		}
		if time.Since(began) > slowRead {
			m.metrics.SlowReads.Inc()
		}
		return reply.View, err
	}
	defer activity.TraceOf(ctx).Time(activity.Apply, stopwatch.Start())
	c := m.newCall(request)
	m.driver.mailboxes[replica.ToApply].put(replica.ReadLocalEvent{Request: &c.request})
	reply, err := c.wait(ctx)
	return reply.View, err
}

// ReplayProgress implements front.Member.
func (m *Member) ReplayProgress() uint64 { return m.driver.replica.ReplayProgress() }

// Copies returns the log entries in the wanted range from this member's WAL. A peer requests them to replace
// entries that are damaged in its own WAL.
func (m *Member) Copies(ctx context.Context, wanted wal.Wanted) ([]raft.Entry, error) {
	answer := make(chan []raft.Entry, 1)
	m.driver.mailboxes[replica.ToLog].put(replica.CopiesEvent{Wanted: wanted, Done: func(entries []raft.Entry) { answer <- entries }})
	select {
	case entries := <-answer:
		return entries, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// NewestSnapshot opens the newest snapshot on this member's disk, so that it can be sent to a peer that has lost
// the log entries that the snapshot covers.
func (m *Member) NewestSnapshot() (*snapshot.Sender, error) { return m.driver.replica.NewestSnapshot() }

// KeepAlive implements api.Backend.
func (m *Member) KeepAlive(ctx context.Context, lease int64) (ttl int64, err error) {
	reply, err := m.ask(ctx, replica.Request{Kind: replica.KeepAlive, Lease: lease})
	if err != nil {
		return 0, err
	}
	return m.finishRenewal(ctx, lease, reply)
}

// finishRenewal completes the renewal of a lease, given the leader's reply, and returns the new TTL. A
// reply.GrantedTTL of 0 means that the replicated state holds a checkpoint of the lease's remaining TTL from before
// the renewal. finishRenewal then clears the checkpoint through the log, because a new leader would otherwise
// restore that shorter TTL. finishRenewal blocks only if it has to clear a checkpoint.
func (m *Member) finishRenewal(ctx context.Context, lease int64, reply replica.Reply) (ttl int64, err error) {
	if reply.Err != nil || reply.TTL <= 0 {
		return reply.TTL, reply.Err
	}
	if reply.GrantedTTL == 0 {
		taken := &state.LeaseCheckpointRequest{Checkpoints: []state.LeaseCheckpoint{{ID: lease}}}
		// The member's own flow keeps the renewal from waiting behind the writes of its connection.
		if _, err := m.propose(ctx, nil, taken); err != nil {
			return 0, err
		}
	}
	m.metrics.LeasesRenewed.Inc()
	return reply.TTL, nil
}

// TimeToLive implements api.Backend.
func (m *Member) TimeToLive(ctx context.Context, lease int64) (ttl, granted int64, err error) {
	reply, err := m.ask(ctx, replica.Request{Kind: replica.TimeToLive, Lease: lease})
	return reply.TTL, reply.GrantedTTL, err
}

// MoveLeader implements api.Backend. A target ID of 0 selects the most up-to-date voter.
func (m *Member) MoveLeader(ctx context.Context, to uint64) error {
	_, err := m.ask(ctx, replica.Request{Kind: replica.TransferLeader, Member: raft.NodeID(to)})
	if errors.Is(err, raft.ErrBadTransferee) {
		return api.ErrBadTransferee
	}
	return err
}

// Limits implements api.Backend.
func (m *Member) Limits() api.Limits {
	return api.Limits{
		RequestBytesMax: m.set.RequestBytesMax(),
		TxnOpsMax:       int(m.set.MaxTxnOps),
		QuotaBytes:      m.set.Quota(),
		BcryptCost:      int(m.set.BcryptCost),
		CertUsers:       m.set.ClientTLS.ClientCertAuth,
		LeaseTTLMin:     m.set.LeaseTTLMin(),
		ElectionMS:      int64(m.set.ElectionMS),
		StrictReconfig:  m.set.StrictReconfigCheck,
		LearnersMax:     uint64(max(m.set.MaxLearners, 0)),
		LearnerWatch:    m.set.LearnerWatch,
		WatchersMax:     m.set.Limits.Watchers,
		RequestsMax:     m.set.Limits.Requests,
	}
}

// Auth implements api.Backend.
func (m *Member) Auth() *auth.View { return m.auth.view.Load() }

// Tokens implements api.Backend.
func (m *Member) Tokens() token.Keeper { return m.auth.tokens }

// Stopped implements api.Backend.
func (m *Member) Stopped() <-chan struct{} { return m.published.conditions.Begun(condition.Stopped) }
