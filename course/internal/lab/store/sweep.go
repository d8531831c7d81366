package store

import (
	"cmp"
	"fmt"
	"math/bits"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// This file finds the points of a script, and divides a check's budget among those points.

// Work is measured in bytes. The other weights approximate the costs of a program in Python.
const (
	operationWork = 4096
	itemWork      = 512 // a change or a read
	checkWork     = 160 << 20
	// firstRoundsFactor enlarges the budget for the rounds that every class should get.
	firstRoundsFactor = 3
	// costlyRoundFactor is for the first round in a long life or outside the lab, where trials cost much more.
	costlyRoundFactor = 10
)

// class is equal for points that probably are at the same place in the engine's code.
type class struct {
	step           stepKind
	previous, kind disk.OpKind // kind is 0 after the step
	file           string      // without its numbers
	unsynced       string
	// Only in a long life: see sampler.levels, and whether a read has the size of a block rather than of a header.
	level int
	block bool
	// After a step: the number of classes in the step, and the kind of the step before with its number of classes.
	variety, earlierVariety int
	earlierStep             stepKind
}

func (k class) String() string {
	if k.kind == 0 {
		return fmt.Sprintf("after %v with about %s of operation", k.step, count(k.variety, "kind"))
	}
	text := fmt.Sprintf("%v: %v %s", k.step, k.kind, brief(k.file))
	if k.previous != 0 {
		text += fmt.Sprintf(" after %v", k.previous)
	}
	if k.block {
		text += ", a whole block"
	}
	if k.level > 0 {
		text += fmt.Sprintf(", at level %d", k.level)
	}
	if k.unsynced != "" {
		text += "; unsynced: " + brief(k.unsynced)
	}
	return text
}

// point is a moment of a script: before a disk operation, or after a step.
type point struct {
	class
	index     int // of the step
	operation int // within the step; 0 after the step
	op        disk.Op
	newFile   bool   // in a long life: the same step has created the operation's file
	world     *world // nil before an operation that changes nothing
	start     *start
	cost      int64 // the work from the start to the end of the step
	number    int   // of the class in its sweep
	tried     bool
}

// start is the moment before a restart, from which a trial can repeat a process.
type start struct {
	world *world
	index int // of the restart
}

// variant divides a class. A point late in a long step probably belongs to a deeper merge than an early point.
type variant struct {
	class
	depth   int
	newFile bool
}

func (p *point) variant() variant { return variant{p.class, bits.Len(uint(p.operation)), p.newFile} }

var numberInName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[0-9a-f]*[0-9][0-9a-f]*`) })

func (c *checker) pattern(name string) string {
	if c.patterns[name] == "" {
		c.patterns[name] = numberInName().ReplaceAllString(name, "N")
	}
	return c.patterns[name]
}

// kindOf describes a change without its numbers and sizes.
func (c *checker) kindOf(e *event) string {
	kind := e.Kind.String()
	switch {
	case e.shortens:
		kind = "shorten"
	case e.repeats:
		kind = "rewrite"
	}
	return kind + " " + c.pattern(e.Name)
}

func (w *world) unsyncedKinds() (kinds []string) {
	for _, label := range w.mem.UnsyncedLabels() {
		kinds = append(kinds, w.kindOf(label.(*event)))
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// points performs a step and returns its points. Of a long series of similar operations, it returns a few.
func (w *world) points(s step) []*point { return w.somePoints(s, nil) }

// somePoints lets the sampler of a long life refine the classes and select the points, unless life is nil.
func (w *world) somePoints(s step, life *sampler) (points []*point) {
	var previous disk.OpKind
	seen := map[class]uint{}
	w.perform(s, func(op disk.Op) {
		k := class{step: s.kind, previous: previous, kind: op.Kind, file: w.pattern(op.Name)}
		previous = op.Kind
		if life != nil {
			life.refine(&k, op)
		}
		seen[k]++
		if seen[k] > 16 && bits.OnesCount(seen[k]) > 1 {
			return
		}
		p := &point{class: k, operation: w.operations, op: op}
		if op.Kind.Changes() {
			p.unsynced = strings.Join(w.unsyncedKinds(), ", ")
		}
		if life != nil && !life.keeps(p) {
			return
		}
		if op.Kind.Changes() {
			p.world = w.interrupted()
		}
		points = append(points, p)
	})
	after := &point{class: class{step: s.kind, variety: len(seen)}}
	if life != nil {
		life.endStep(&after.class)
	}
	if life == nil || life.keeps(after) {
		after.world = w.fork()
		points = append(points, after)
	}
	return points
}

// survey plays a script, and returns its points. Of a long life, survey returns a few points of each variant.
func (c *checker) survey(script []step) (all []*point) {
	w := c.newWorld()
	var life *sampler
	if c.deep {
		life = &sampler{dice: c.dice, seen: map[variant]int{}, levels: map[string]int{}, created: map[string]bool{}}
	}
	var from *start
	var began int64
	var earlier class
	for i, s := range c.affordable(script) {
		if s.kind == restart {
			from, began = &start{w.fork(), i}, c.work
		}
		for _, p := range w.somePoints(s, life) {
			p.index = i
			p.start, p.cost = from, c.work-began
			if p.operation == 0 && !c.deep { // the first Commit after a restart or a checkpoint is a class of its own
				p.earlierStep, p.earlierVariety = earlier.step, earlier.variety
				earlier = p.class
			}
			all = append(all, p)
		}
	}
	return all
}

// within returns a function that reports whether the check has neither failed nor done this much more work.
func (c *checker) within(work int64) func() bool {
	end := c.work + c.scaled(work)
	return func() bool { return c.failure == nil && c.work < end }
}

func (c *checker) scaled(work int64) int64 { return int64(float64(work) * c.Budget) }

// sweep is the trials of one script. In a round, each class has one turn, so that the few operations of a checkpoint get
// as many trials as the many appends.
type sweep struct {
	work int64
	// rounds is the number of rounds that may exceed the work; 0 means 1.
	rounds int
	wanted func(*point) bool
	// trial may skip a turn, except in the first of every three rounds.
	trial func(p *point, round int)

	classes [][]*point
	turns   int
	spent   int64
}

// plan adds a sweep over the wanted points to the check. The trials run in runSweeps.
func (c *checker) plan(points []*point, s sweep) {
	index := map[class]int{}
	seen := map[variant]int{}
	rank := map[*point]int{}
	for _, i := range c.dice.Perm(len(points)) {
		p := points[i]
		if !s.wanted(p) {
			continue
		}
		if _, known := index[p.class]; !known || c.everyPoint {
			index[p.class] = len(s.classes)
			s.classes = append(s.classes, nil)
		}
		s.classes[index[p.class]] = append(s.classes[index[p.class]], p)
		p.number = index[p.class]
		rank[p] = seen[p.variant()]
		seen[p.variant()]++
		c.points++
	}
	for _, points := range s.classes { // each variant once, before any variant twice
		slices.SortStableFunc(points, func(a, b *point) int { return cmp.Compare(rank[a], rank[b]) })
	}
	// The rare classes come first, because the other checks are least likely to reach them.
	slices.SortStableFunc(s.classes, func(a, b []*point) int { return cmp.Compare(len(a), len(b)) })
	s.work = c.scaled(s.work)
	c.sweeps = append(c.sweeps, &s)
}

// runSweeps tries every class of the check once, before it tries any class twice.
func (c *checker) runSweeps() {
	var work int64
	most := 0
	factor := int64(firstRoundsFactor)
	if c.deep || !c.lab {
		factor = costlyRoundFactor
	}
	for _, s := range c.sweeps {
		work += s.work
		most = max(most, len(s.classes))
		c.classes += len(s.classes)
	}
	end := c.work + min(factor*work, c.scaled(costlyRoundFactor*checkWork))
	for i := range most {
		for _, s := range c.sweeps {
			switch {
			case i >= len(s.classes) || c.failure != nil:
			case c.work < end:
				c.takeTurn(s)
			default:
				c.leftOut = append(c.leftOut, s.classes[i][0].class.String())
			}
		}
	}
	for _, s := range c.sweeps {
		for c.failure == nil && c.leftOut == nil && s.hasBudget() {
			c.takeTurn(s)
		}
	}
	c.sweeps = nil
}

func (s *sweep) hasBudget() bool {
	if s.turns < s.rounds*len(s.classes) {
		return s.spent < firstRoundsFactor*s.work
	}
	return len(s.classes) > 0 && s.spent < s.work
}

func (c *checker) takeTurn(s *sweep) {
	points, round := s.classes[s.turns%len(s.classes)], s.turns/len(s.classes)
	// Each pass over the points begins one point later, so that a point meets every kind of round.
	p, before := points[(round+round/len(points))%len(points)], c.work
	s.turns++
	s.trial(p, round)
	if c.work == before {
		return
	}
	s.spent += c.work - before
	c.trials++
	if !p.tried {
		p.tried = true
		c.pointsTried++
	}
}

// extent describes how much a check that passed has examined. The detail lists the classes without a trial.
func (c *checker) extent() (summary, detail string) {
	var parts []string
	if c.trials > 0 {
		parts = append(parts, fmt.Sprintf("%s at %d of %d points", count(c.trials, "trial"), c.pointsTried, c.points))
	}
	if c.leftOut != nil {
		parts = append(parts, fmt.Sprintf("the budget left out %d of %d classes", len(c.leftOut), c.classes))
		detail = "The classes of disk operations without a trial:\n  " + strings.Join(slices.Compact(slices.Sorted(slices.Values(c.leftOut))), "\n  ")
	}
	if c.stepsLeftOut > 0 {
		parts = append(parts, fmt.Sprintf("the budget left out %d of %d steps", c.stepsLeftOut, c.stepsPlanned))
	}
	return strings.Join(parts, "; "), detail
}
