package coordination

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// unleasedAdvice follows the name of an ordinary key that is in the queue of a lock or an election.
const unleasedAdvice = ", which has no lease and never expires: choose a name without other keys below it"

// limitAcquisition returns a context that keeps an unavailable cluster from prolonging --no-wait or --wait indefinitely.
func (h *holder) limitAcquisition(ctx context.Context) (context.Context, context.CancelFunc) {
	if h.noWait {
		return context.WithTimeout(ctx, h.Timeout)
	}
	return h.limitWait(ctx, h.Timeout)
}

// limitWait returns a context that ends grace after the limit of --wait, if that flag was given.
func (h *holder) limitWait(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	if !h.wait.given {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, h.started.Add(h.wait.Duration).Add(grace))
}

// awaitTurn returns a revision at which this process is the first in the queue.
func (h *holder) awaitTurn(ctx context.Context) (int64, error) {
	for {
		at, err := h.place.position(ctx)
		if at.ahead == nil {
			return at.revision, err
		}
		if err := h.waitBehind(ctx, at); err != nil {
			return 0, err
		}
	}
}

// waitBehind returns once the preceding key is gone. --wait limits only these waits, so that even the shortest limit
// acquires a free lock.
func (h *holder) waitBehind(ctx context.Context, at position) error {
	if h.noWait {
		return h.taken(at)
	}
	limited, cancel := h.limitWait(ctx, 0)
	defer cancel()
	if limited.Err() == nil {
		h.logf("waiting behind %v", at)
		if !h.waitLogged && h.timeoutGiven && !h.wait.given {
			h.logf("--timeout limits each request, not this wait: to limit the wait, pass --wait %v", h.Timeout)
		}
		h.waitLogged = true
	}
	err := h.cluster.awaitDeletion(limited, string(at.ahead.Key), at.ahead.CreateRevision)
	if errors.Is(err, context.DeadlineExceeded) {
		return h.conflict(at, fmt.Errorf("%s is taken: gave up after --wait %v behind %v", changeset.Text(h.name), h.wait.Duration, at))
	}
	return err
}

func (h *holder) taken(at position) error {
	return h.conflict(at, fmt.Errorf("%s is taken: not waiting behind %v", changeset.Text(h.name), at))
}

// conflict gives err the code of --conflict-exit-code. A key without a lease is no other host's turn: the key blocks
// every run, which must not look like a success.
func (h *holder) conflict(at position, err error) error {
	if h.conflictCode == 0 && (at.first.Lease == 0 || at.ahead.Lease == 0) {
		return cli.ExitWith(exitBusy, err)
	}
	return cli.ExitWith(h.conflictCode, err)
}

// String describes the preceding key and the holder, for a place that isn't the first.
func (at position) String() string {
	text := changeset.Text(string(at.ahead.Key))
	if at.ahead.Lease == 0 {
		text += unleasedAdvice
	}
	if owner := changeset.LockOwnerOf(at.first.Value); owner != nil {
		return text + "; the holder is " + owner.String()
	}
	if at.first.CreateRevision != at.ahead.CreateRevision {
		return text + "; the holder is " + changeset.Text(string(at.first.Key))
	}
	return text
}

// queueRow is a key of the queue in JSON.
type queueRow struct {
	Position int `json:"position"` // 0 for the holder
	cli.JSONKey
	CreateRevision int64       `json:"create_revision"`
	Lease          cli.LeaseID `json:"lease_id,omitempty"`
	*changeset.LockOwner
}

// listQueue prints the holder of a lock, and then its waiters in order.
func listQueue(cmd *cobra.Command, f *conn.ClientFlags, name string) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	c, err := newCluster(cmd.Context(), &f.Flags, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	defer c.close()
	resp, err := sendFirst(cmd.Context(), c, getQueue(name, 0))
	if err != nil {
		return err
	}
	if len(resp.Kvs) == 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s is free\n", changeset.Text(name))
	}
	for i, kv := range withOneHolder(resp.Kvs) {
		role, detail := "holder", ""
		if i > 0 {
			role = "waiter"
		}
		row := queueRow{i, cli.KeyOf(kv.Key), kv.CreateRevision, cli.LeaseID(kv.Lease), changeset.LockOwnerOf(kv.Value)}
		if kv.Lease == 0 {
			detail = unleasedAdvice
		} else if row.LockOwner != nil {
			detail = "  " + row.LockOwner.String()
		}
		if err := out.Print(row, "%s  %s%s\n", role, changeset.Text(string(kv.Key)), detail); err != nil {
			return err
		}
	}
	return nil
}
