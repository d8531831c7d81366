package diskfaults

import "time"

// pair is a cluster with two disks at fault. One member has a bad sector where the newer half of the keys begins, another
// has the older half only. These two start first: together they are a majority, and neither has what was acknowledged. Then
// the third comes, whose disk is sound.
type pair struct {
	server *server
	// restored: the second member's disk was exchanged for an older copy; else it was down while the others wrote.
	restored bool
}

const (
	halfKeys = 275
	// systemdRestarts gives five starts, the default limit of systemd.
	systemdRestarts = 4
	// alone is how long the two members have to do harm before the third comes.
	alone = 5 * time.Second
)

func (p *pair) name() string {
	if p.restored {
		return "a sector zeroed on one member, an older copy of its disk on another"
	}
	return "a sector zeroed on one member, another was down for half of the writes"
}

func (p *pair) trial() result {
	return result{Server: p.server.Name, Where: twoDisks, Fault: p.name(), Killed: true}
}

func (p *pair) run(c *cluster, report func(result)) {
	c.Set("snapshot-catchup-entries", "", all...) // both servers run with their defaults
	c.startReady(all...)
	c.chooseVictim()
	sound, damaged, behind := c.others[0], c.others[1], c.victim
	c.write(halfKeys, all...)
	c.stop(behind)
	if p.restored {
		c.saveDisk(behind)
		c.startReady(behind)
	}
	c.write(halfKeys, sound, damaged)
	c.Pause(idle)
	c.killAll()
	if p.restored {
		c.loadDisk(behind, behind)
	}
	c.Must("zero a sector", zeroSector(c.locate(damaged, keyName(halfKeys))))

	c.supervise(systemdRestarts, damaged, behind)
	c.Start(damaged, behind)
	for end := time.Now().Add(alone); time.Now().Before(end); c.Pause(100 * time.Millisecond) {
		c.Supervise()
	}
	c.supervise(systemdRestarts, sound)
	c.Start(sound)
	r := p.trial()
	r.Complete = c.countKeys(&r, all...)
	if r.good() {
		c.conclude(&r)
	}
	report(r)
}
