package store

import (
	"fmt"
	"iter"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// This file has the workloads and searches of a store's long life. Some code runs only in an old store: a merge into a deep
// level, the rollover of a manifest, the split or the merge of an inner page.

// lifeWork limits one run of a long script. The points of a survey keep the data that the run has written in memory.
const lifeWork = 140 << 20

// affordable yields the steps of a script. It ends a long life early for a design that needs much work.
func (c *checker) affordable(script []step) iter.Seq2[int, step] {
	return func(yield func(int, step) bool) {
		end := c.work + min(lifeWork, c.scaled(2*lifeWork))
		c.stepsPlanned += len(script)
		for i, s := range script {
			if c.deep && c.work > end {
				c.stepsLeftOut += len(script) - i
				return
			}
			if !yield(i, s) {
				return
			}
		}
	}
}

// sampler classifies the points of a long life, and selects the few whose worlds stay in memory.
type sampler struct {
	dice *rand.Rand
	seen map[variant]int
	// levels estimates how often the data of each file has been merged: once more than the data of the youngest file that
	// the engine has read to write that file. Merges into different levels then have different classes, in any format.
	levels map[string]int
	level  int  // of the files that the engine writes now
	synced bool // since the last read
	// created has the files of the current step.
	created map[string]bool
}

const levelMax = 3

func (s *sampler) refine(k *class, op disk.Op) {
	switch op.Kind {
	case disk.OpOpen, disk.OpRead:
		next := min(s.levels[op.Name]+1, levelMax)
		if s.synced || s.level == 0 || next < s.level {
			s.level = next
		}
		s.synced = false
	case disk.OpSync:
		s.synced = true
	case disk.OpCreate:
		s.levels[op.Name], s.created[op.Name] = s.level, true
	case disk.OpRename:
		s.levels[op.NewName] = s.levels[op.Name]
	}
	switch k.step {
	case restart: // recovery reads files without merging them
		s.level = 0
	case compact: // the short checks tell the two calls apart
		k.step = commit
	}
	k.level, k.block = s.level, op.Kind == disk.OpRead && op.Size >= 2*SectorBytes
}

func (s *sampler) endStep(after *class) {
	s.level = 0
	clear(s.created)
	after.variety = 1 << bits.Len(uint(after.variety)) / 2
}

// keeps selects the first points of each variant, and then ever fewer.
func (s *sampler) keeps(p *point) bool {
	p.newFile = s.created[p.op.Name]
	s.seen[p.variant()]++
	if p.operation == 0 && s.dice.IntN(16) == 0 {
		return true
	}
	return s.dice.IntN(s.seen[p.variant()]) < 2
}

// life makes a script out of phases. Each phase changes one part of the keys, so the other parts become cold, and a merge
// or a rebalancing covers only some of the store.
type life struct {
	*checker
	workload
	// The keys are numbers. live is sorted, and every key so far is between low and high.
	live, deleted []int
	low, high     int
	bytes         int // of the changes so far
	script        []step
}

// keyGap leaves room for later keys between two keys.
const keyGap = 16

func (c *checker) life(l workload) []step {
	const middle = 5_000_000
	f := &life{checker: c, workload: l, low: middle, high: middle}
	for f.bytes < l.lifeBytes {
		if len(f.live) < l.keys*2/3 {
			f.grow()
			continue
		}
		if c.oneIn(3) {
			f.overwrite()
			continue
		}
		side := pick(c.dice, -1, 0, 1, 1)
		f.deleteCold(side)
		f.heat(side)
	}
	return f.script
}

// newKey returns a key below all others (side -1), above all others (side 1), or among them.
func (f *life) newKey(side int) int {
	switch {
	case side < 0:
		f.low -= keyGap
		return f.low
	case side > 0 || len(f.live) < 10:
		f.high += keyGap
		return f.high
	}
	return f.low + f.dice.IntN(f.high-f.low)
}

func (f *life) name(key int) string {
	return fmt.Sprintf("k%07d%s", key, strings.Repeat("-", f.keyPadding))
}

func (f *life) set(key int) change {
	if i, found := slices.BinarySearch(f.live, key); !found {
		f.live = slices.Insert(f.live, i, key)
	}
	return f.put(f.name(key), pick(f.dice, f.size, f.dice.IntN(f.size+1), f.dice.IntN(f.size+1)))
}

func (f *life) remove(i int) change {
	key := f.live[i]
	f.live = slices.Delete(f.live, i, i+1)
	f.deleted = append(f.deleted, key)
	return change{key: f.name(key), deletes: true}
}

// grow adds keys in ascending, descending or random order.
func (f *life) grow() {
	side := pick(f.dice, -1, 0, 0, 1)
	f.phase(min(f.keys-len(f.live), f.keys/2+1), func() change { return f.set(f.newKey(side)) })
}

// overwrite changes all keys or a range of keys at random, and brings a few deleted keys back.
func (f *life) overwrite() {
	width := max(1, len(f.live)/pick(f.dice, 1, 1, 4, 20))
	first := f.dice.IntN(len(f.live) - width + 1)
	keys := slices.Clone(f.live[first : first+width])
	f.phase(f.changesOf(100<<10+f.dice.IntN(300<<10)), func() change {
		if len(f.deleted) > 0 && f.oneIn(30) {
			return f.set(pick(f.dice, f.deleted...))
		}
		return f.set(pick(f.dice, keys...))
	})
}

// deleteCold deletes scattered keys, or a range of keys at one side or in the middle.
func (f *life) deleteCold(side int) {
	scattered, at := f.oneIn(2), f.dice.IntN(len(f.live))
	f.phase(max(1, len(f.live)/pick(f.dice, 2, 8, 8, 30)), func() change {
		last := len(f.live) - 1
		switch {
		case scattered:
			return f.remove(f.dice.IntN(last + 1))
		case side < 0:
			return f.remove(0)
		case side > 0:
			return f.remove(last)
		}
		return f.remove(min(at, last))
	})
}

// heat overwrites a few new keys, for long enough that several merges pass the cold keys and their deletions.
func (f *life) heat(side int) {
	var keys []int
	for range pick(f.dice, 1, 1, 3) {
		keys = append(keys, f.newKey(side))
	}
	f.phase(f.changesOf(300<<10+f.dice.IntN(500<<10)), func() change {
		next := f.set(pick(f.dice, keys...))
		return f.put(next.key, max(len(next.value), hotBytes))
	})
}

// hotBytes is the least size of a hot value, which keeps the number of changes low.
const hotBytes = 2000

func (f *life) changesOf(bytes int) int { return bytes / max(f.size*2/3, hotBytes) }

// phase adds commits with n changes in total, and their compactions and restarts.
func (f *life) phase(n int, next func() change) {
	compactEvery := f.compactEvery
	if f.history && f.oneIn(3) { // many versions of a key pile up
		compactEvery = 0
	}
	for n > 0 {
		var writes []write
		for range 1 + f.dice.IntN(f.group) {
			var w write
			for range min(n, pick(f.dice, 1, 2, 3)) {
				c := next()
				w = append(w, c)
				f.bytes += int(c.size())
				n--
			}
			if w != nil {
				writes = append(writes, w)
			}
		}
		f.script = append(f.script, f.commit(writes...))
		if f.oneIn(compactEvery) {
			f.script = append(f.script, f.anyCompaction())
		}
		if f.oneIn(f.restartEvery) {
			f.script = append(f.script, f.glancingRestart(ending(f.dice.IntN(int(endings)))))
		}
	}
	if f.audited {
		f.script = append(f.script, f.readAll())
	}
}

func (c *checker) glancingRestart(how ending) step {
	s := c.restart(how)
	s.glance = true
	return s
}

// lives plays a long script without faults.
func lives(c *checker, script []step, _ workload, _ int64) {
	w := c.newWorld()
	for _, s := range c.affordable(script) {
		w.play(s)
	}
	w.play(c.restart(loseAll))
}

// lateCrashes is crashes for a large store. Each restart reads the whole store, so most trials end after one restart.
func lateCrashes(c *checker, script []step, l workload, work int64) {
	trial := func(p *point, round int) {
		kinds := len(p.world.unsyncedKinds())
		switch {
		case kinds == 0 && round%3 != 0:
		case round%3 == 1:
			c.aftermath(p.world.fork(), kill, l)
		case kinds < 2:
			p.world.fork().play(c.restart(c.anyCut(p.world)))
		default: // a missing sync leaves changes of several kinds, whose order then matters
			for range min(kinds, round+1) {
				p.world.fork().play(c.restart(pick(c.dice, loseOne, loseOne, keepOne, keepOne, c.anyCut(p.world))))
			}
		}
	}
	c.plan(c.survey(script), sweep{work: work, rounds: 6, wanted: c.worthACut, trial: trial})
}

// lateErrors is diskErrors for a long life, and for all kinds of operations.
func lateErrors(c *checker, script []step, l workload, work int64) {
	points, cheapest := c.survey(script), map[class]int64{}
	for _, p := range points {
		if cost, known := cheapest[p.class]; !known || p.cost < cost {
			cheapest[p.class] = p.cost
		}
	}
	// A trial repeats its process from the start, so a point late in the process must be of a class that occurs only late.
	wanted := func(p *point) bool { return p.operation > 0 && p.cost <= cheapest[p.class]*5/4+4<<20 }
	c.plan(points, sweep{work: work, rounds: 3, wanted: wanted, trial: func(p *point, round int) {
		w := c.failAt(p, script, round)
		early := w.fork()
		if c.oneIn(3) {
			w.resume(script[p.index+1:], 12, func() bool { return true })
		}
		if round > 0 && c.oneIn(3) {
			c.aftermath(w, kill, l)
		} else {
			w.play(c.restart(pick(c.dice, kill, c.anyCut(w))))
		}
		early.play(c.restart(loseAll))
	}})
}

// resume plays up to n commits and compactions of a script, while the engine accepts commits and going returns true.
func (w *world) resume(script []step, n int, going func() bool) {
	for _, s := range script[:min(n, len(script))] {
		if s.kind != commit && s.kind != compact {
			continue
		}
		w.play(s)
		if w.engine == nil || s.kind == commit && len(w.possible) > 1 || !going() {
			return
		}
	}
}

// lateDamage damages a sector of a large store: any sector, or a sector that the next call reads. In a running engine,
// writes come before the reads, so that a merge may be the first to meet the damage.
func lateDamage(c *checker, script []step, _ workload, work int64) {
	continueAfter := func(w *world, h *harm, next int) {
		w.play(step{kind: damage, seed: c.dice.Uint64(), harm: h})
		w.resume(script[next:], 30, func() bool { return exists(w.mem, h.file) })
		w.play(c.readAll(), c.restart(kill))
	}
	points := c.survey(script)
	old := func(p *point) bool { return p.operation == 0 && p.index > len(script)/5 }
	c.plan(points, sweep{work: work / 2, wanted: old, trial: func(p *point, _ int) {
		w := p.world.fork()
		if c.oneIn(3) {
			w.play(c.glancingRestart(kill))
		}
		if h := w.chooseHarm(c.dice); h != nil {
			continueAfter(w, h, p.index+1)
		}
	}})
	read := func(p *point) bool { return p.kind == disk.OpRead && p.step == commit && p.op.Size > 0 && !p.newFile }
	c.plan(points, sweep{work: work / 2, rounds: 6, wanted: read, trial: func(p *point, _ int) {
		w := p.start.world.fork()
		w.play(script[p.start.index:p.index]...)
		at := p.op.Offset + c.dice.Int64N(p.op.Size)
		if exists(w.mem, p.op.Name) {
			continueAfter(w, &harm{sector: sector{p.op.Name, at - at%SectorBytes}, bit: int(at%SectorBytes)*8 + c.dice.IntN(8)}, p.index)
		}
	}})
}

func exists(mem *disk.Mem, file string) bool {
	_, err := mem.SizeOf(file)
	return err == nil
}
