package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

// quorumFault leaves a cluster with one running member whose disk is intact. No quorum can
// readmit the damaged members, so they must repair their disks from that member.
type quorumFault struct {
	Name  string
	where where // selects how much data the cluster gets first
	// harm returns the members that have to restore the service.
	harm func(*cluster) []int
	// setAside is the number of members that must have kept damaged snapshots.
	setAside int
}

var quorumFaults = []quorumFault{
	{"a bit flipped in every snapshot of two members", snapshot, damageSnapshots, 2},
	{"a bit flipped in a former leader's uncommitted entry, another member is down", last, damageUncommitted, 0},
}

func (f quorumFault) trial(s *server) result {
	return result{Server: s.Name, Where: noQuorum, Fault: f.Name, Killed: true}
}

func (f quorumFault) run(c *cluster, report func(result)) {
	c.prepare(f.where, true)
	r := f.trial(c.server)
	for _, members := range [][]int{f.harm(c), all} {
		c.supervise(systemdRestarts, members...) // the supervisor starts those that are down
		if r.Complete = c.countKeys(&r, members...); r.Complete < len(members) {
			report(r)
			return
		}
	}
	c.conclude(&r)
	report(r)
	kept, _ := filepath.Glob(filepath.Join(c.Dir, "*", "data", "member", "set-aside", "1", "snap")) // the pattern is valid
	if len(kept) != f.setAside {
		c.Must("check the old data", fmt.Errorf("%d members have set snapshots aside, want %d", len(kept), f.setAside))
	}
}

func damageSnapshots(c *cluster) []int {
	c.killAll()
	for _, n := range c.others { // only these two have the last acknowledged keys
		for _, file := range c.snapshots(n) {
			info, err := os.Stat(file)
			c.Must("flip a bit", err)
			c.Must("flip a bit", flip(file, info.Size()/2, 0))
		}
	}
	return all
}

// damageUncommitted lets the leader append an entry alone, and the followers continue without it.
func damageUncommitted(c *cluster) []int {
	const key = "uncommitted"
	leader, follower := c.others[0], c.others[1]
	if c.leads(follower) {
		leader, follower = follower, leader
	}
	ctx, client, done := c.connect(patience, leader)
	defer done()
	c.kill(follower)
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := client.Put(ctx, key, runner.Value(key)); err == nil {
		c.Must("put", errors.New("acknowledged without a quorum"))
	}
	c.kill(leader)
	c.startReady(follower, c.victim)
	c.kill(c.victim)
	at := c.locate(leader, key)
	c.Must("flip a bit", flip(at.file, at.value, 0))
	return []int{leader, follower}
}
