package measure

import (
	"slices"
	"time"
)

// Probes finds outages: gaps between the acknowledgements of requests that each member receives at a fixed interval.
type Probes struct {
	Operation  string
	Every, Gap int64 // the interval, and the shortest gap that is an outage
	overall    gaps
	members    []gaps // by ID-1
}

// Outage is the part of an outage that lies inside a window.
type Outage struct{ From, To time.Duration }

// MemberOutages are the outages of one member.
type MemberOutages struct {
	Member  int
	Outages []Outage
}

// NewProbes starts the search for outages.
func NewProbes(now int64, operation string, every, gap int64) *Probes {
	return &Probes{Operation: operation, Every: every, Gap: gap, overall: gaps{active: true, last: now}}
}

// NoteMember records whether a member receives probes from now on. Members are numbered from 1.
func (p *Probes) NoteMember(now int64, member int, active bool) {
	for len(p.members) < member {
		p.members = append(p.members, gaps{})
	}
	if g := &p.members[member-1]; active != g.active {
		g.end(now, p.Gap)
		g.active, g.probed = active, true
	}
}

// NoteAcknowledged records that a member has acknowledged a probe.
func (p *Probes) NoteAcknowledged(now int64, member int) {
	p.overall.end(now, p.Gap)
	p.members[member-1].end(now, p.Gap)
}

// read adds the outages to a window that ends now.
func (p *Probes) read(w *Window) {
	w.Probed, w.Outages = true, p.overall.since(w.From, w.To, p.Gap)
	for i, g := range p.members {
		if g.probed {
			w.Members = append(w.Members, MemberOutages{i + 1, g.since(w.From, w.To, p.Gap)})
		}
	}
}

// gaps follows the acknowledgements of one member, or of all.
type gaps struct {
	probed bool     // at some time
	active bool     // now
	last   int64    // µs: the last acknowledgement, or the first probe
	found  []Outage // those that have ended
}

// end ends the current gap.
func (g *gaps) end(now, least int64) {
	if g.active && now-g.last >= least {
		g.found = append(g.found, Outage{duration(g.last), duration(now)})
	}
	g.last = now
}

// since returns the outages from a time until now.
func (g gaps) since(from, now, least int64) (list []Outage) {
	g.found = slices.Clip(g.found)
	g.end(now, least)
	for _, o := range g.found {
		if o.From = max(o.From, duration(from)); o.From < o.To {
			list = append(list, o)
		}
	}
	return list
}
