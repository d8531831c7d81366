package store

import "slices"

// shrinker looks for a smaller script that breaks the same rule.
type shrinker struct {
	*checker
	best   *failure
	script []step // of best
	end    int64  // of the work
}

// shrink replaces the check's failure with the smallest that it finds within a budget.
func (c *checker) shrink() {
	s := &shrinker{c, c.failure, c.failure.past.script(), c.work + checkWork}
	if c.deep || !c.lab {
		s.end += 2 * checkWork
	}
	s.dropFaults()
	s.skipAhead()
	for previous := (*failure)(nil); previous != s.best && s.work < s.end; {
		previous = s.best
		for n := len(s.script) / 2; n > 0; n /= 2 {
			for i := len(s.script) - n; i > 0 && s.work < s.end; i = min(i, len(s.script)) - n {
				s.attempt(slices.Delete(slices.Clone(s.script), i, i+n))
			}
		}
		for i := range slices.Backward(s.script) {
			for i < len(s.script) && s.simplify(i) {
			}
		}
	}
	s.dropFaults()
	c.failure = nil
	if s.end > 0 {
		c.newWorld().play(s.script...) // so that the engine's last output is that of the reported run
	}
	c.failure = s.best
}

// dropFaults takes each fault out of the contract that the failure can do without. The lab has only one disk model.
func (s *shrinker) dropFaults() {
	if s.lab {
		return
	}
	for _, fault := range []Faults{GarbageSectors, ReorderedWrites, TornWrites, ReorderedNames, LostNames, PowerCuts, Kills} {
		all, fewer := s.Faults, s.Faults&^fault
		if s.end == 0 || all == fewer || fewer.Complete() != fewer {
			continue
		}
		s.Faults = fewer
		if s.best.faults()&fault == 0 && fault != LostNames { // LostNames also changes the effect of a sync
			continue
		}
		s.end = max(s.end, s.work+checkWork/8)
		if !s.attempt(s.script) {
			s.Faults = all
		}
	}
}

// skipAhead replaces the beginning of a long script with one large write. Removing steps one by one fails if the failure
// needs a checkpoint at a certain step.
func (s *shrinker) skipAhead() {
	const keptMax = 12
	old, end := s.script, s.work+checkWork/3
	for _, size := range []int{80 << 10, 300 << 10} {
		filler := write{s.put("filler", size), s.put("filler", 1)}
		for i := len(old) - 2; i > keptMax && i >= len(old)-keptMax && s.work < min(end, s.end); i-- {
			large := old[i] // keeps the step's fault
			large.kind, large.writes = commit, append([]write{filler}, large.writes...)
			for _, middle := range [][]step{{large}, {s.commit(filler), old[i]}} {
				if old[i].kind != restart && s.attempt(slices.Concat(old[:2], old[i-2:i], middle, old[i+1:])) {
					return
				}
			}
		}
	}
}

// attempt adopts a script if the script fails. The removal of a step moves the later data, so attempt also tries other
// tears, and damage at other places.
func (s *shrinker) attempt(script []step) bool {
	for try, random := 0, true; try < 6 && random && s.work < s.end; try++ {
		s.failure, random = nil, false
		w := s.newWorld()
		for _, next := range script {
			if next.kind == damage || next.kind == restart && next.ending > kill && len(w.mem.UnsyncedLabels()) > 0 {
				random = len(script) < 20
				if try > 0 {
					next = s.redraw(w, next)
				}
			}
			w.play(next)
		}
		if f := s.failure; f != nil && f.rule == s.best.rule {
			s.best, s.script = f, f.past.script()
			return true
		} else if f != nil && (f.rule == ruleProgram || f.rule == ruleCost) {
			s.end = 0 // a program may be in the middle of a call
		}
	}
	return false
}

func (s *shrinker) redraw(w *world, next step) step {
	next.seed = s.dice.Uint64()
	if next.kind == damage {
		if h := w.chooseHarm(s.dice); h != nil {
			next.harm = h
		}
	}
	return next
}

// simplify reports whether it has replaced step i with a simpler step.
func (s *shrinker) simplify(i int) bool {
	with := func(edit func(*step)) bool {
		script := slices.Clone(s.script)
		edit(&script[i])
		return s.attempt(script)
	}
	old := s.script[i]
	return s.work < s.end && (old.stopAt != 0 && with(func(s *step) { s.stopAt = 0 }) ||
		old.failAt != 0 && with(func(s *step) { s.failAt = 0 }) ||
		old.back > 0 && with(func(s *step) { s.back /= 2 }) ||
		old.ending > kill && with(func(s *step) { s.ending = loseAll }) ||
		slices.ContainsFunc(smallerGroups(old.writes), func(writes []write) bool { return with(func(s *step) { s.writes = writes }) }))
}

// smallerGroups returns groups with fewer writes, fewer changes or shorter values.
func smallerGroups(writes []write) [][]write {
	groups := halves(writes)
	for i, w := range writes[:min(len(writes), 4)] {
		smaller := halves(w)
		for k, c := range w[:min(len(w), 4)] {
			for _, size := range []int{8, len(c.value) / 2} {
				if size >= 8 && size < len(c.value) {
					shorter := slices.Clone(w)
					shorter[k].value = c.value[:size]
					smaller = append(smaller, shorter)
				}
			}
		}
		for _, w := range smaller {
			groups = append(groups, slices.Replace(slices.Clone(writes), i, i+1, w))
		}
	}
	return groups
}

func halves[S ~[]T, T any](items S) []S {
	if len(items) < 2 {
		return nil
	}
	return []S{items[:len(items)/2], items[len(items)/2:]}
}
