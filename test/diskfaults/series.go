package diskfaults

import (
	"fmt"
	"time"
)

// series is a cluster of three whose member gets one fault after the other, each on the data that it had when it ended.
// That works for etcd. Members of Holdfast remember how far the others had come, and would take the data that was put
// back for an old copy, which it is; so a series of Holdfast has one fault.
type series struct {
	server *server
	where  where
	// killed: the process was killed, after two seconds without writes; else it is asked to end.
	killed bool
	faults []fault
}

// where says which part of the disk a fault is in.
type where string

const (
	last     where = "last segment"   // of the log
	middle   where = "middle segment" // of three
	whole    where = "whole disk"
	super    where = "superblock"
	snapshot where = "snapshots" // there are two, and the log from the older one on
	twoDisks where = "two disks" // see pair
	noQuorum where = "no quorum" // see quorumFault
)

// run injects each fault, and reports its result.
func (s *series) run(c *cluster, report func(result)) {
	c.prepare(s.where, s.killed)
	if len(s.faults) > 1 {
		c.saveDisk(c.victim)
	}
	for i, f := range s.faults {
		if i > 0 {
			c.Kill(c.victim)
			c.loadDisk(c.victim, c.victim)
			if !c.Member(c.others[1]).Running() {
				c.startReady(c.others[1])
			}
		}
		at := site{server: s.server, member: c.Member(c.victim).Member}
		if s.where == last || s.where == middle {
			if at = c.locate(c.victim, keyName(groupKeys*3/2)); at.last != (s.where == last) {
				c.Must(f.Name, fmt.Errorf("the key is in another segment: %s", at.file))
			}
		}
		c.Must(f.Name, f.harm(at))
		report(c.judgeVictim(s.trial(f)))
	}
}

// trial is the result of a fault before there is one.
func (s *series) trial(f fault) result {
	return result{Server: s.server.Name, Where: s.where, Fault: f.Name, Killed: s.killed}
}

// prepare starts the cluster and writes three groups of keys, with enough other data between them to put the second
// group where the fault will be. It then stops or kills the victim, and writes more keys.
func (c *cluster) prepare(where where, killed bool) {
	c.startReady(all...)
	c.chooseVictim()
	c.write(groupKeys, all...)
	for range 2 {
		switch where {
		case middle:
			c.fill(c.server.segmentBytes, all...)
		case snapshot:
			c.fillSnapshots(c.victim, len(c.snapshots(c.victim))+1)
		}
		c.write(groupKeys, all...)
	}
	if killed {
		c.Pause(idle)
		c.kill(c.victim)
	} else {
		c.Must("stop", c.Member(c.victim).Stop(20*time.Second))
	}
	c.write(5, c.others...)
}
