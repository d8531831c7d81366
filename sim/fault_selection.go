package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// faultSelection is the value of Options.Faults: groups and kinds of faults to inject, and, each after a minus sign,
// groups and kinds to exclude.
type faultSelection []string

// CheckFaults returns an error for a name that is neither a group nor a kind, and for exclusions that leave no fault.
func CheckFaults(names []string) error {
	for _, name := range names {
		if plain := strings.TrimPrefix(name, "-"); name != bySite && !isGroup(plain) && groupOf(plain) == "" {
			return fmt.Errorf("unknown fault %q; the groups and their faults are:\n%s", name, FaultNames())
		}
	}
	if len(faultSelection(names).kinds()) == 0 {
		return errors.New("the exclusions leave no fault to inject; remove an exclusion, or name another fault")
	}
	return nil
}

func isGroup(name string) bool {
	return slices.ContainsFunc(faultGroups, func(g faultGroup) bool { return g.name == name })
}

// named reports whether the selection names the kinds to inject. Otherwise the seed chooses the kinds.
func (s faultSelection) named() bool {
	return slices.ContainsFunc(s, func(name string) bool { return name != bySite && !strings.HasPrefix(name, "-") })
}

// onlyExcludes reports whether the seed's own faults remain, apart from any that the selection excludes.
func (s faultSelection) onlyExcludes() bool { return !s.named() && !slices.Contains(s, bySite) }

// lists reports whether the selection has the kind or its group, after the given sign.
func (s faultSelection) lists(sign string, kind faultKind) bool {
	name := faultTable[kind].name
	return slices.Contains(s, sign+name) || slices.Contains(s, sign+groupOf(name))
}

func (s faultSelection) excludes(kind faultKind) bool { return s.lists("-", kind) }

// kinds returns the kinds that a run may have.
func (s faultSelection) kinds() (kinds []faultKind) {
	for kind := range faultKinds {
		if (!s.named() || s.lists("", kind)) && !s.excludes(kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// keepsRates reports whether a group's background faults remain, such as frame loss and clock drift.
func (s faultSelection) keepsRates(group string) bool {
	return (s.onlyExcludes() || slices.Contains(s, group)) && !slices.Contains(s, "-"+group)
}

// restrict enables exactly the named kinds, or else keeps the seed's kinds. It disables the excluded kinds. The seed's
// other settings are unchanged.
func (p *Plan) restrict(s faultSelection) {
	if len(s) == 0 {
		return
	}
	for kind := range faultKinds {
		switch {
		case s.excludes(kind) || !s.onlyExcludes() && !s.lists("", kind):
			p.Faults[kind] = 0
		case !s.onlyExcludes():
			p.enable(kind)
		}
	}
	if s.onlyExcludes() && p.Faults == [faultKinds]int64{} { // the seed has chosen only excluded kinds
		for _, kind := range s.kinds() {
			if faultTable[kind].percent > 0 { // the other kinds occur only if they are named
				p.enable(kind)
			}
		}
	}
	p.restrictRates(s)
}

// enable gives a kind its usual interval, unless the seed has chosen an interval.
func (p *Plan) enable(kind faultKind) {
	f := &faultTable[kind]
	if p.Faults[kind] == 0 {
		p.Faults[kind] = (f.meanMin + f.meanMax) / 2
	}
}

func (p *Plan) restrictRates(s faultSelection) {
	if !s.keepsRates("network") {
		p.Net.DropPPM = 0
		p.Net.DupPPM = 0
		p.Net.SlowPPM = 0
		p.Net.CorruptPPM = 0
	}
	if !s.keepsRates("disk") {
		p.Disk.StallPPM = 0
	}
	if !s.keepsRates("damage") {
		p.BeyondBudget = false
	}
	if !s.keepsRates("clock") {
		p.DriftPPM = 0
	}
	if p.Faults[faultClock] == 0 {
		p.ClockPPM = 0
	} else if p.ClockPPM == 0 {
		p.ClockPPM = 10_000
	}
	if !s.keepsRates("clients") {
		p.Load.LostPPM = 0
	}
}
