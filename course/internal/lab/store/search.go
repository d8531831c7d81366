package store

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// search examines one script. A trial may continue with more steps of the workload.
type search func(c *checker, script []step, l workload, work int64)

// each returns a check that divides its work among one script of each workload.
func (s search) each(loads ...workload) func(*checker) {
	return func(c *checker) {
		for _, l := range loads {
			s(c, c.script(l), l, checkWork/int64(len(loads)))
		}
	}
}

// times returns the search with a multiple of its budget.
func (s search) times(factor float64) search {
	return func(c *checker, script []step, l workload, work int64) { s(c, script, l, int64(float64(work)*factor)) }
}

// worthACut omits the points before most writes. A power cut before a sync can have every outcome of a power cut since
// the previous sync.
func (c *checker) worthACut(p *point) bool {
	return p.world != nil && (c.everyPoint || p.operation == 0 || p.kind == disk.OpSync || p.kind == disk.OpSyncDir || changesName(p))
}

// crashes ends the process at the points of a script. A point with unsynced changes gets two power cuts for each kill.
func crashes(c *checker, script []step, l workload, work int64) {
	c.plan(c.survey(script), sweep{work: work, rounds: 3, wanted: c.worthACut, trial: func(p *point, round int) {
		unsynced := len(p.world.mem.UnsyncedLabels()) > 0
		switch {
		case !unsynced && round%3 != 0:
		case unsynced && (round+p.number)%3 == 1: // even a single round has some kills
			c.aftermath(p.world.fork(), kill, l)
		default:
			c.aftermath(p.world.fork(), c.anyCut(p.world), l)
		}
	}})
}

// tears cuts the power before the syncs of a script's last commits, and tears one unsynced write. Each class of syncs
// gets the tears of allTears in order, one for each trial.
func tears(c *checker, script []step, l workload, work int64) {
	list, turns := allTears(), map[class]int{}
	wanted := func(p *point) bool {
		return p.kind == disk.OpSync && p.step == commit && p.index >= len(script)-l.commits-2
	}
	c.plan(c.survey(script), sweep{work: work, wanted: wanted, trial: func(p *point, _ int) {
		w, cut := p.world.fork(), c.restart(tearOne)
		cut.tear = list[turns[p.class]%len(list)]
		if cut.tear != nil && cut.tear.flaw == 0 {
			cut.ending = cutShort
		}
		turns[p.class]++
		w.play(cut)
		if l.size < blockBytes || c.oneIn(4) {
			w.play(c.lookalike(w), c.restart(loseAll))
		}
	}})
}

// anyCut returns a power cut that suits the unsynced changes.
func (c *checker) anyCut(w *world) ending {
	choices, labels := []ending{loseAll, arbitrary}, w.mem.UnsyncedLabels()
	if slices.ContainsFunc(labels, func(e any) bool { return e.(*event).Kind == disk.OpWrite }) {
		choices = append(choices, tearOne, tearOne, tearOne, cutShort, cutShort, loseData)
	}
	if len(labels) > 1 {
		choices = append(choices, loseOne, loseOne, loseOne, keepOne, keepOne)
	}
	return pick(c.dice, choices...)
}

func discards(op disk.Op) bool {
	return op.Kind == disk.OpRemove || op.Kind == disk.OpRename || op.Kind == disk.OpTruncate
}

func changesName(p *point) bool {
	return p.kind == disk.OpCreate || p.kind == disk.OpRename || p.kind == disk.OpRemove
}

// interrupt performs a step, and returns the world at one of the step's points.
func (c *checker) interrupt(w *world, s step) *world { return c.anyWorld(w.points(s)) }

func (c *checker) anyWorld(points []*point) *world {
	var worlds []*world
	for _, p := range points {
		if p.kind == disk.OpSync || p.kind == disk.OpSyncDir {
			worlds = append(worlds, p.world, p.world, p.world)
		} else if p.world != nil {
			worlds = append(worlds, p.world)
		}
	}
	return pick(c.dice, worlds...)
}

// The odds of the optional steps of an aftermath. Each step occurs once in so many times.
const (
	interruptedRecoveryOdds = 6 // for each of up to interruptedRecoveriesMax restarts in a row
	compactionOdds          = 3
	secondCommitOdds        = 4

	interruptedRecoveriesMax = 3
)

// sequel is the work between the recovery of an aftermath and its last power cut.
type sequel int

const (
	noWrites          sequel = iota // the recovered state itself must be durable
	interruptedCommit               // the power fails within a Commit
	nextCheckpoint                  // see untilCheckpoint
	wholeCommits                    // one Commit, or two
)

// chooseSequel draws a sequel. The chances are in twelfths:
//
//	                    noWrites   interruptedCommit   nextCheckpoint   wholeCommits
//	after a kill        4          2                   1                5
//	after a power cut   0          3                   1                8
//
// A workload without compactions gets wholeCommits instead of nextCheckpoint.
func (c *checker) chooseSequel(how ending, l workload) sequel {
	switch n := c.dice.IntN(12); {
	case n < 4 && how == kill:
		return noWrites
	case n%4 == 0:
		return interruptedCommit
	case n == 11 && l.compactEvery > 0:
		return nextCheckpoint
	}
	return wholeCommits
}

// visitsMax returns how many syncs with the same combination of unsynced changes get power cuts from aftermath.
func (c *checker) visitsMax() int {
	switch {
	case c.everyPoint:
		return 40
	case c.deep:
		return 0 // the checks with small stores reach the same windows at a lower cost
	}
	return 4
}

// aftermath restarts a world and continues the run, because many recovery bugs appear only after more writes and crashes.
// Chance alone would rarely hit a short window in those steps, so aftermath also cuts the power at each sync that finds an
// unfamiliar combination of unsynced changes.
func (c *checker) aftermath(w *world, how ending, l workload) {
	next := c.restart(how)
	for i := 0; i < interruptedRecoveriesMax && (c.oneIn(interruptedRecoveryOdds) || i == 0 && c.crashTwice); i++ {
		w = c.interrupt(w, next)
		next = c.anyRestart()
	}
	var windows []*world
	watch := func(op disk.Op) {
		if op.Kind != disk.OpSync && op.Kind != disk.OpSyncDir {
			return
		}
		if kinds := w.unsyncedKinds(); len(kinds) > 1 {
			key := fmt.Sprint(w.past.kind, kinds)
			c.visits[key]++
			if c.visits[key] <= c.visitsMax() {
				windows = append(windows, w.interrupted())
			}
		}
	}
	w.perform(next, watch)
	if l.compactEvery > 0 && c.oneIn(compactionOdds) {
		w.perform(c.compact(0), watch)
	}
	switch c.chooseSequel(next.ending, l) {
	case noWrites:
	case interruptedCommit:
		w = c.interrupt(w, c.lookalike(w))
	case nextCheckpoint:
		c.untilCheckpoint(w, l)
	case wholeCommits:
		w.perform(c.lookalike(w), watch)
		if c.oneIn(secondCommitOdds) {
			w.play(c.lookalike(w))
		}
	}
	w.play(c.restart(pick(c.dice, loseAll, c.anyCut(w))))
	for _, window := range windows {
		for _, how := range []ending{loseOne, keepOne, c.anyCut(window)} {
			window.fork().play(c.restart(how))
		}
	}
}

// untilCheckpoint writes until the engine discards data, or should have. Most keys keep their values, unless all are
// deleted first: the checkpoint is then smaller than any that a crash has left behind.
func (c *checker) untilCheckpoint(w *world, l workload) {
	if !w.damaged && c.oneIn(2) {
		var deletions write
		for _, key := range sample(c.dice, w.allKeys(), itemsMax) {
			deletions = append(deletions, change{key: key, deletes: true})
		}
		w.play(c.commit(deletions), c.compact(0))
	}
	discarded := false
	watch := func(op disk.Op) { discarded = discarded || discards(op) }
	for i := 0; i < 24 && !discarded && w.engine != nil && (i == 0 || len(w.possible) == 1); i++ {
		w.perform(c.commit(write{c.put("filler", max(l.size, 16<<10)), c.put("filler", 1)}), watch)
		w.perform(c.compact(0), watch)
	}
	w.play(c.lookalike(w), c.readAll())
}

// failAt returns a world in which the point's operation has failed. The process continues after the error, so failAt
// repeats the script from the start of that process. The rounds alternate between the two errors, and begin with the
// likelier error of the operation.
func (c *checker) failAt(p *point, script []step, round int) *world {
	w, failing := p.start.world.fork(), script[p.index]
	failing.stopAt = 0
	failing.failAt, failing.lasting = p.operation, round > 0 && c.oneIn(3)
	failing.full = (round%2 == 0) == (p.kind == disk.OpWrite || p.kind == disk.OpCreate || p.kind == disk.OpAllocate)
	if failing.kind != restart { // whose seed also decides the previous power cut
		failing.seed = c.dice.Uint64()
	}
	w.play(script[p.start.index:p.index]...)
	w.play(failing)
	return w
}

// diskErrors returns a search that makes operations of some kinds fail.
func diskErrors(kinds ...disk.OpKind) search {
	wanted := func(p *point) bool { return slices.Contains(kinds, p.kind) }
	return func(c *checker, script []step, l workload, work int64) {
		c.plan(c.survey(script), sweep{work: work, rounds: 3, wanted: wanted, trial: func(p *point, round int) {
			w := c.failAt(p, script, round)
			early := w.fork()
			if p.step == compact && c.oneIn(2) {
				w.play(c.compact(script[p.index].back))
			}
			for range c.dice.IntN(3) {
				w.play(pick(c.dice, c.lookalike(w), c.lookalike(w), c.lookalike(w), c.compact(0), c.readAll()))
			}
			if c.oneIn(8) {
				c.untilCheckpoint(w, l)
			}
			early.fork().play(c.restart(pick(c.dice, loseAll, c.anyCut(early))))
			c.aftermath(w.fork(), pick(c.dice, loseAll, c.anyCut(w)), l)
			c.aftermath(w.fork(), kill, l)
			if p.kind == disk.OpSync {
				c.cutAfterCleanup(early)
			}
		}})
	}
}

// cutAfterCleanup kills the process, and cuts the power at the first sync after the next Open has discarded something.
// That Open may have relied on data whose sync has failed.
func (c *checker) cutAfterCleanup(w *world) {
	discarded := false
	for _, p := range w.fork().points(c.restart(kill)) {
		if discarded && (p.kind == disk.OpSync || p.kind == disk.OpSyncDir) {
			p.world.play(c.restart(loseData))
			return
		}
		discarded = discarded || discards(p.op)
	}
}

func afterStep(p *point) bool { return p.operation == 0 }

// damages returns a search that damages one sector between two calls, of a running or of a stopped process. No power cut
// follows, because a torn write could be a second flaw.
func damages(running bool) search {
	return func(c *checker, script []step, l workload, work int64) {
		c.plan(c.survey(script), sweep{work: work * 3 / 5, wanted: afterStep, trial: func(p *point, _ int) {
			w := p.world.fork()
			if running {
				w.play(pick(c.dice, c.restart(kill), c.glancingRestart(kill)))
			}
			if h := w.chooseHarm(c.dice); h != nil {
				w.play(step{kind: damage, seed: c.dice.Uint64(), harm: h})
			}
			if !running {
				w.play(c.restart(kill))
				if !c.oneIn(3) {
					return
				}
			} else if c.oneIn(2) {
				w.play(c.readAll())
			}
			if running && c.oneIn(3) || c.oneIn(8) { // a checkpoint must not give damaged data a new checksum
				c.untilCheckpoint(w, l)
			}
			w.play(c.lookalike(w), c.lookalike(w), c.restart(kill))
		}})
	}
}

// misplacements replaces a sector with a similar sector, which a checksum accepts unless the checksum covers the place.
func misplacements(c *checker, script []step, _ workload, work int64) {
	wanted := func(p *point) bool { return p.operation == 0 && p.index > 2 }
	c.plan(c.survey(script), sweep{work: work, wanted: wanted, trial: func(p *point, _ int) {
		w, next := p.world.fork(), c.restart(kill)
		if c.oneIn(4) {
			w.play(c.glancingRestart(kill))
			next = c.readAll()
		}
		if h := w.chooseMisplacement(c.dice); h != nil {
			w.play(step{kind: damage, seed: c.dice.Uint64(), harm: h})
		}
		w.play(next)
	}})
}

// lifetime plays a script on one disk. It interrupts many of the steps that change names, but never two in a row, so
// that an engine can finish a checkpoint. A step in which a name gains a digit gets a kill at each of its points.
func lifetime(c *checker, script []step, _ workload, work int64) {
	w := c.newWorld()
	spared := false
	lengths := map[string]int{}
	var rollovers []*point
	for going := c.within(work); len(script) > 0 && going(); script = script[1:] {
		points := w.points(script[0])
		first := slices.IndexFunc(points, changesName)
		if first < 0 {
			continue
		}
		grown := false
		for _, f := range w.files() {
			known := lengths[c.pattern(f.name)]
			grown, lengths[c.pattern(f.name)] = grown || known > 0 && len(f.name) > known, max(known, len(f.name))
		}
		if grown {
			rollovers = append(rollovers, points...)
		}
		spared = !spared || c.oneIn(4) || c.deep && !c.oneIn(3)
		if !spared {
			w = c.anyWorld(points[first+1:]).fork()
			w.play(c.restart(pick(c.dice, kill, keepAll, c.anyCut(w))))
		}
	}
	w.play(c.restart(loseAll))
	going := c.within(work / 4)
	for _, p := range rollovers {
		w = p.world
		if w != nil && going() {
			w.play(c.restart(kill))
			w.play(c.lookalike(w), c.restart(loseAll))
		}
	}
}

// plain plays a script once. It then restarts the store from the moments right after some checkpoints, when no later
// record can make up for an omission.
func plain(c *checker, script []step, _ workload, _ int64) {
	w, moments := c.newWorld(), map[stepKind][]*world{}
	for _, s := range script {
		discarded := false
		w.perform(s, func(op disk.Op) { discarded = discarded || discards(op) })
		if discarded && len(moments[s.kind]) < 10 {
			moments[s.kind] = append(moments[s.kind], w.fork())
		}
	}
	for _, w := range slices.Concat(moments[commit], moments[compact]) {
		w.play(c.restart(loseAll), c.readAll(), c.lookalike(w), c.restart(loseAll))
	}
}
