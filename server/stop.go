package server

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/settings"
)

// Limits for the steps of a stop.
const (
	handoverTimeout = 700 * time.Millisecond
	tracesTimeout   = 400 * time.Millisecond // to send the last traces to the collector
	// drainLeaderless is the number of election timeouts without a leader after which a drain ends.
	drainLeaderless = 3
	drainPoll       = 50 * time.Millisecond
)

// await waits for a stop or a failure, and then closes everything.
func (s *Server) await() {
	s.dismissClientsIfDiverged()
	select {
	case <-s.stopping:
		s.leave()
	case <-s.member.Failed():
		s.log.Error("stopping the member after an unrecoverable error", "error", s.member.Err())
		s.stopOnce.Do(func() { close(s.stopping) })
	}
	s.teardown()
	close(s.stopped)
}

// dismissClientsIfDiverged waits for a stop, a failure, or the verdict that the member's state is wrong. After the
// verdict, it disconnects the clients as a stop does. A refusal alone wouldn't move them: clients don't repeat a write,
// and keep using a connection that is open.
func (s *Server) dismissClientsIfDiverged() {
	select {
	case <-s.stopping:
	case <-s.member.Failed():
	case <-s.member.Diverged():
		s.front.Drain()
		s.member.EndStreams()
	}
}

// Stop transfers leadership, drains client connections and closes the log (see
// Stopping in the package comment). It returns when all is done, with the error
// that ended the member, if there was one.
func (s *Server) Stop() error {
	s.stopOnce.Do(func() { close(s.stopping) })
	<-s.stopped
	return s.stopErr
}

// stopRemoved stops a member that was removed from the cluster.
func (s *Server) stopRemoved() {
	s.stopOnce.Do(func() {
		s.log.Warn("the member has been permanently removed from the cluster",
			"member-id", settings.Hex(s.settings.Member), "data-dir", s.settings.DataDir)
		s.removed = true
		close(s.stopping)
	})
}

// leave sends clients to other members and gives up leadership, at the same time. The member keeps
// replicating meanwhile, so the requests that it has accepted complete under the next leader.
func (s *Server) leave() {
	s.member.MarkLeaving()
	if s.removed { // the member learns the outcome of no further request
		s.handOver()
		return
	}
	led := s.member.Status().Raft.Role == raft.Leader
	var handover sync.WaitGroup
	if led {
		handover.Go(s.handOver)
	}
	s.drain()
	handover.Wait()
	if !led {
		s.handOver() // the member may have been elected during the drain
	}
}

// drain returns when all clients have their responses and have left. The request timeout bounds the
// wait for a stalled client. The wait ends earlier if no request can complete any more.
func (s *Server) drain() {
	drained := s.front.Drain()
	s.member.EndStreams()
	timeout := time.NewTimer(s.settings.RequestTimeout())
	defer timeout.Stop()
	poll := time.NewTicker(drainPoll)
	defer poll.Stop()
	leaderlessMax := drainLeaderless * time.Duration(s.settings.ElectionMS) * time.Millisecond
	for hadLeader := time.Now(); time.Since(hadLeader) < leaderlessMax; {
		select {
		case <-drained:
			return
		case <-s.member.Failed():
			return
		case <-timeout.C:
			s.log.Warn("closing client connections that are still in use", "reason", "clients did not disconnect within "+s.settings.RequestTimeout().String())
			return
		case <-poll.C:
			if s.member.Head().HasLeader {
				hadLeader = time.Now()
			}
		}
	}
	s.log.Warn("closing client connections that are still in use", "reason", "no leader")
}

// handOver gives leadership to the most up-to-date voter, so that the cluster
// needn't wait for an election timeout.
func (s *Server) handOver() {
	st := s.member.Status()
	if st.Raft.Role != raft.Leader || len(st.Raft.Config.Config.Members) < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handoverTimeout)
	defer cancel()
	if err := s.member.MoveLeader(ctx, 0); err != nil && !errors.Is(err, replica.ErrNotLeader) {
		s.log.Warn("leadership transfer failed", "reason", err.Error())
		return
	}
	s.log.Info("transferred leadership")
}

// teardown ends clients first, then peers, then the actors, then the log.
func (s *Server) teardown() {
	s.member.EndRequests()
	s.front.Close()
	s.stopTracing()
	s.peers.Close()
	s.member.Disconnect()
	s.member.Halt()
	s.work.Wait()
	s.polls.Close()
	s.front.Wait()
	s.stopErr = errors.Join(s.member.Err(), s.member.Close())
	s.log.Info("stopped", "member-id", settings.Hex(s.settings.Member))
	s.stopErr = errors.Join(s.stopErr, s.closeLog())
}

func (s *Server) stopTracing() {
	ctx, cancel := context.WithTimeout(context.Background(), s.flushTraces)
	defer cancel()
	s.tracer.Stop(ctx)
}
