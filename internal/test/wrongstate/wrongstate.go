// Package wrongstate makes a stopped member's state diverge, as if its memory had failed while it applied a put.
package wrongstate

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// Replace replays the WAL in a data directory with another text in its entries, and leaves a snapshot of the result. The
// texts must have the same length. The WAL itself doesn't change.
func Replace(dir string, member, cluster uint64, from, to string) error {
	c := replica.DefaultConfig()
	c.FS, c.Dir, c.LogDir = disk.OS{}, dir+"/member", dir+"/member/wal"
	c.Member, c.Cluster = raft.NodeID(member), cluster
	c.Rand = rand.New(rand.NewPCG(1, 2))
	c.SnapshotLogBytesMin = 1
	r, err := replica.Open(c)
	if err != nil {
		return err
	}
	return errors.Join(replay(r, []byte(from), []byte(to)), r.Close())
}

func replay(r *replica.Replica, from, to []byte) error {
	replaced := false
	for queue := []replica.Event{replica.TickEvent{To: replica.ToCore}}; len(queue) > 0; queue = queue[1:] {
		ev := queue[0]
		entries := slices.Clone(replica.EntriesOf(ev))
		for i, e := range entries {
			replaced = replaced || bytes.Contains(e.Data, from)
			entries[i].Data = bytes.ReplaceAll(e.Data, from, to)
		}
		if len(entries) > 0 {
			ev = replica.WithEntries(ev, entries)
		}
		var out replica.Output
		actor := r.Actor(replica.ActorOf(ev))
		actor.Step(ev, &out)
		actor.Flush(&out)
		if out.Fatal != nil {
			return out.Fatal
		}
		queue = append(queue, out.Events...)
		for _, j := range out.Jobs {
			queue = append(queue, replica.JobDoneEvent{Job: j, Err: run(j)})
		}
	}
	if !replaced {
		return fmt.Errorf("no committed entry contains %q", from)
	}
	return nil
}

func run(j replica.Job) (err error) {
	for done := false; !done && err == nil; {
		done, err = j.Step()
	}
	return err
}
