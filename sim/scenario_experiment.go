package sim

import (
	"slices"
	"strconv"
	"strings"
)

// experiment holds the settings of a scenario that serve measurements.
type experiment struct {
	values     map[string]string // for parameters
	stated     stated
	given      map[string]place // the settings that may appear only once
	loads      []*loadStep      // those among the settings, which start with the run
	probe      probeSpec
	closingOff bool
	// expectsOutages: an expectation needs probes in the run itself.
	expectsOutages bool
	windows        []declaredWindow
}

// experimentSettings are the first words of these settings.
var experimentSettings = []string{"param", "region", "rtt", "plot", "election", "prevote", "checkquorum", "relay", "fsync", "jitter", "probe", "closing"}

// experimentWords adds the first words of the steps, for suggestions.
var experimentWords = append([]string{"load", "measure", "end"}, experimentSettings...)

// experimentSetting reads one of experimentSettings, or a load that precedes the first step. It
// returns false for any other line.
func (s *Scenario) experimentSetting(t *tokens, text string) (bool, error) {
	e, word := &s.experiment, t.peek()
	if rest := *t; len(s.statements) == 0 && rest.take("load") && rest.peek() != "off" {
		l, err := rest.loadStep()
		if err == nil {
			l.statement = statement{line: t.line, text: text, members: rest.members}
			e.loads, e.stated.ordered = append(e.loads, l), true
		}
		return true, err
	}
	if !slices.Contains(experimentSettings, word) {
		return false, nil
	}
	if len(s.statements) > 0 {
		return true, t.fail("%s must precede the first step", word)
	}
	at := t.place()
	t.next()
	var err error
	switch word {
	case "param":
		err = s.readParam(t)
	case "region":
		err = e.stated.readRegion(t)
	case "rtt":
		err = e.stated.readRoundTrip(t)
	case "plot":
		err = s.readPlot(t)
	default:
		err = e.readOnce(word, at, t)
	}
	return true, first(err, t.rest())
}

// readOnce reads the rest of a setting that may appear only once.
func (e *experiment) readOnce(word string, at place, t *tokens) (err error) {
	if earlier, ok := e.given[word]; ok {
		return at.fail("line %d already has the setting %s; remove one of the two lines", earlier.line, word)
	}
	if e.given == nil {
		e.given = map[string]place{}
	}
	e.given[word] = at
	switch word {
	case "election":
		err = e.stated.readElection(t)
	case "fsync":
		e.stated.syncStated = true
		e.stated.sync, err = t.span(0)
	case "jitter":
		err = e.stated.readJitter(t)
	case "probe":
		err = e.probe.read(t)
	case "prevote":
		e.stated.preVoteOff, err = t.off()
		e.stated.preVoteStated = true
	case "checkquorum":
		e.stated.checkQuorumOff, err = t.off()
	case "relay":
		var off bool
		off, err = t.off()
		e.stated.relay = !off
	case "closing":
		e.closingOff, err = t.off()
	}
	return err
}

// off reads "on" or "off".
func (t *tokens) off() (bool, error) {
	if word := t.peek(); word == "on" || word == "off" {
		return t.next() == "off", nil
	}
	return false, t.want("on or off")
}

// word reads any word, with its column.
func (t *tokens) word(what string) (token, error) {
	if t.done() {
		return token{}, t.want(what)
	}
	word := t.words[0]
	t.next()
	return word, nil
}

// span is the range of durations from least up to least+spread, µs.
type span struct{ least, spread int64 }

func (s span) String() string {
	if s.spread == 0 {
		return durationText(s.least)
	}
	return durationText(s.least) + ".." + durationText(s.least+s.spread)
}

// span reads "150ms..300ms", "150ms spread 5ms" or "150ms". The last has a spread of so many
// percent.
func (t *tokens) span(percent int64) (span, error) {
	if low, high, ok := strings.Cut(t.peek(), ".."); ok {
		least, ok := parseDuration(low)
		most, alsoOK := parseDuration(high)
		if !ok || !alsoOK || most < least {
			return span{}, t.want("a range of durations, with the shorter first (150ms..300ms)")
		}
		t.next()
		return span{least, most - least}, nil
	}
	least, err := t.duration()
	s := span{least, least * percent / 100}
	if err == nil && t.take("spread") {
		s.spread, err = t.durationOrShareOf(least)
	}
	return s, err
}

// durationOrShareOf reads "75ms", or "50%" of another duration.
func (t *tokens) durationOrShareOf(whole int64) (int64, error) {
	digits, ok := strings.CutSuffix(t.peek(), "%")
	if !ok {
		return t.duration()
	}
	percent, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || percent < 0 || percent > 1000 {
		return 0, t.want("a duration (80ms) or a whole percentage up to 1000%")
	}
	t.next()
	return whole * percent / 100, nil
}

// read reads what follows "probe": "off", or "put|get [every DURATION] [gap DURATION]".
func (p *probeSpec) read(t *tokens) (err error) {
	if p.off = t.take("off"); p.off {
		return nil
	}
	if t.peek() != "put" && t.peek() != "get" {
		return t.want("put, get or off")
	}
	if p.operation = t.next(); !t.take("every") {
		if !t.done() {
			return t.want("every DURATION, or the end of the line")
		}
		return nil
	}
	at := t.place()
	if p.every, err = t.duration(); err == nil && p.every < millisecond {
		return at.fail("the interval of the probes is below 1ms; use a longer interval")
	}
	if err == nil && t.take("gap") {
		at = t.place()
		if p.gap, err = t.duration(); err == nil && p.gap < 2*p.every {
			return at.fail("the pause between two probes could count as an outage; use a gap of at least %s", durationText(2*p.every))
		}
	}
	return err
}

// overlaps are the fields of the plan that a setting determines.
var overlaps = []struct{ setting, field string }{
	{"election", "Raft.TickMicros"}, {"election", "Raft.ElectionTicks"}, {"election", "Raft.HeartbeatTicks"},
	{"prevote", "Raft.DisablePreVote"}, {"fsync", "Disk.SyncMean"},
}

// checkExperiment checks the settings that depend on other lines.
func (s *Scenario) checkExperiment() error {
	e := &s.experiment
	for _, set := range s.settings {
		for _, o := range overlaps {
			if at, ok := e.given[o.setting]; ok && set.name == o.field {
				return set.wrong("the %s setting on line %d already determines %s; remove one of the two lines", o.setting, at.line, set.name)
			}
		}
	}
	grows := false
	loads := slices.Clone(e.loads)
	for _, st := range s.statements {
		switch do := st.do.(type) {
		case *actionStep:
			grows = grows || slices.Contains([]string{"add", "enlist", "ask", "absent"}, do.Verb)
		case *loadStep:
			loads = append(loads, do)
		}
	}
	for _, l := range loads {
		if l.from.text != "" && e.stated.regionNamed(l.from.text) < 0 {
			return e.stated.unknownRegion(place{l.line, l.from.column}, l.from.text)
		}
	}
	return first(s.checkParams(), e.stated.checkRegions(s.Nodes, grows), s.checkPlots())
}
