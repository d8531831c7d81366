package torture

import (
	"context"
	"fmt"
	"time"
)

// The kinds of event that an action on each member in turn causes.
const (
	restartedEach = "rolling restart"
	replacedEach  = "replace each"
)

// stopGrace is how long a member may take from SIGTERM to its end, backTimeout how long from its start until it serves.
const (
	stopGrace   = 15 * time.Second
	backTimeout = time.Minute
)

// restartEach stops each member with SIGTERM, as an operator does, and goes on to the next when it serves again. When
// the round is over it ends between two members.
func (n *nemesis) restartEach(ctx context.Context) error {
	defer n.journal.begin(restartedEach, "one member at a time: SIGTERM, start, wait until ready", n.names(n.all()...)...)()
	for i, m := range n.cluster.Members {
		if ctx.Err() != nil {
			return nil
		}
		if err := m.Stop(stopGrace); err != nil {
			return &verdictError{Crashed, fmt.Errorf("%w\n%s", err, m.LogTail(30))}
		}
		n.network.Down(i)
		if err := n.startAndWait(i); err != nil {
			return err
		}
	}
	return nil
}

// replaceEach replaces each member by an empty one, and goes on to the next when that serves.
func (n *nemesis) replaceEach(ctx context.Context) error {
	defer n.journal.begin(replacedEach, "one member at a time: remove, wipe, add, wait until ready", n.names(n.all()...)...)()
	for i := range n.cluster.Members {
		if ctx.Err() != nil {
			return nil
		}
		if err := n.replaceMember(i, n.without(i)[0], false); err != nil {
			return err
		}
		if err := n.awaitReady(i); err != nil {
			return err
		}
	}
	return nil
}

func (n *nemesis) startAndWait(member int) error {
	if err := n.start(member); err != nil {
		return err
	}
	return n.awaitReady(member)
}

func (n *nemesis) awaitReady(member int) error {
	ctx, cancel := context.WithTimeout(context.Background(), backTimeout)
	defer cancel()
	m := n.cluster.Members[member]
	if err := m.WaitReady(ctx); err != nil {
		class := NotBack
		if !m.Running() {
			class = Crashed
		}
		return &verdictError{class, err}
	}
	return nil
}
