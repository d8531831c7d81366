package sim

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
	"github.com/holdfast-db/holdfast/raft"
)

// stated are the timings that a scenario gives as durations: elections, syncs and distances.
// Plan.stated is nil in a random run. The methods that a run calls accept nil.
type stated struct {
	// The election timeout, and the heartbeat interval and tick, µs; tick is 0 without "election".
	election        span
	heartbeat, tick int64

	preVoteStated, preVoteOff bool
	checkQuorumOff            bool
	relay                     bool // see relay.go

	syncStated bool
	sync       span
	jitter     int64 // mean, µs; see jitter.go

	regions []region
	trips   []roundTrip
	// otherTrips is the round-trip time between members, or regions, that no other line covers.
	otherTrips *roundTrip
	// ordered: links keep the order of frames, as TCP does. A reordered AppendEntries costs a
	// round trip that a real cluster doesn't pay.
	ordered bool
}

type region struct {
	name    string
	members []raft.NodeID
	at      place
}

type roundTrip struct {
	between [2]token
	micros  int64
	line    int
}

// Bounds of the stated timings.
const (
	electionMin, electionMax = millisecond, 60 * second
	roundTripMax             = 10 * second
	regionsMax               = 32
)

// tickChoices divide a second, so that lease TTLs stay exact.
var tickChoices = []int64{10_000, 5000, 2000, 1000, 500, 250, 200, 100, 50}

// readElection reads what follows "election": a span, and "heartbeat DURATION".
func (s *stated) readElection(t *tokens) (err error) {
	at := t.place()
	if s.election, err = t.span(100); err != nil {
		return err
	}
	e := s.election
	if e.least < electionMin || e.least+e.spread > electionMax {
		return at.fail("the election timeout %s is out of range; use %s to %s", e, durationText(electionMin), durationText(electionMax))
	}
	if t.take("heartbeat") {
		at := t.place()
		if s.heartbeat, err = t.durationOrShareOf(e.least); err != nil {
			return err
		}
		if s.heartbeat == 0 || s.heartbeat >= e.least {
			return at.fail("the heartbeat interval must be above 0 and below the election timeout of %s", durationText(e.least))
		}
	}
	// Raft counts in ticks. The tick is the longest that represents all durations exactly, with at
	// least four different timeouts in the range. Down to 1 ms, a timeout has 100 ticks, as in a server.
	longest := min(max(millisecond, e.least/100), e.least/10)
	if e.spread > 0 {
		longest = min(longest, e.spread/4)
	}
	for _, tick := range tickChoices {
		if tick <= longest && e.least%tick == 0 && e.spread%tick == 0 && s.heartbeat%tick == 0 {
			s.tick = tick
			return nil
		}
	}
	return at.fail("these durations need a tick below 50us; use multiples of 50us, and a spread of 0 or at least 200us")
}

// readRegion reads what follows "region": a name, and the members, if any.
func (s *stated) readRegion(t *tokens) error {
	r := region{name: t.peek(), at: t.place()}
	switch i := s.regionNamed(r.name); {
	case !windowName.MatchString(r.name):
		return t.want("a name of letters, digits and dashes (region east 1 2)")
	case i >= 0:
		return t.fail("line %d already declares the region %s; list all of its members there", s.regions[i].at.line, r.name)
	case len(s.regions) == regionsMax:
		return t.fail("a scenario has at most %d regions; remove this line", regionsMax)
	}
	s.regions = append(s.regions, r)
	last := &s.regions[len(s.regions)-1]
	for t.next(); !t.done(); {
		at := t.place()
		id, err := t.numberTo(1, maxMembers, "as a member's number")
		if err != nil {
			return err
		}
		if i := s.regionOf(raft.NodeID(id)); i >= 0 {
			return at.fail("member %d is already in the region %s; list each member once", id, s.regions[i].name)
		}
		last.members = append(last.members, raft.NodeID(id))
	}
	return nil
}

// readRoundTrip reads what follows "rtt": two regions or none, and a duration.
func (s *stated) readRoundTrip(t *tokens) (err error) {
	trip, start := roundTrip{line: t.line}, t.place()
	named := windowName.MatchString(t.peek())
	if named {
		trip.between[0], _ = t.word("")
		if !windowName.MatchString(t.peek()) {
			return t.want("a second region (rtt east west 70ms)")
		}
		trip.between[1], _ = t.word("")
	}
	at := t.place()
	if trip.micros, err = t.duration(); err != nil {
		return err
	}
	if trip.micros > roundTripMax {
		return at.fail("the round-trip time exceeds %s; use a shorter time, or a partition", durationText(roundTripMax))
	}
	earlier := s.otherTrips
	if named {
		earlier = s.tripBetween(trip.between[0].text, trip.between[1].text)
		s.trips = append(s.trips, trip)
	} else {
		s.otherTrips = &trip
	}
	if s.ordered = true; earlier != nil {
		return start.fail("line %d already gives this round-trip time; remove one of the two lines", earlier.line)
	}
	return nil
}

func (s *stated) tripBetween(a, b string) *roundTrip {
	for i := range s.trips {
		if x, y := s.trips[i].between[0].text, s.trips[i].between[1].text; x == a && y == b || x == b && y == a {
			return &s.trips[i]
		}
	}
	return nil
}

// checkRegions requires a region for each first member, and a round-trip time for each pair of
// regions that exchange messages. grows: the scenario adds members.
func (s *stated) checkRegions(nodes int, grows bool) error {
	for _, trip := range s.trips {
		for _, name := range trip.between {
			if s.regionNamed(name.text) < 0 {
				return s.unknownRegion(place{trip.line, name.column}, name.text)
			}
		}
	}
	for i, r := range s.regions {
		if nodes == 0 {
			return r.at.fail("regions need a fixed number of members; add a nodes line")
		}
		if len(r.members) > 0 && int(slices.Max(r.members)) > nodes && !grows {
			return r.at.fail("the cluster has %d members, and none is added; remove member %d, or change the nodes line", nodes, slices.Max(r.members))
		}
		for _, o := range s.regions[:i] {
			if len(r.members)+len(o.members) > 0 && s.otherTrips == nil && s.tripBetween(o.name, r.name) == nil {
				return r.at.fail("there is no round-trip time between %s and %s; add a line such as: rtt %[1]s %[2]s 70ms", o.name, r.name)
			}
		}
	}
	for id := 1; id <= nodes && len(s.regions) > 0; id++ {
		if s.regionOf(raft.NodeID(id)) < 0 {
			return s.regions[0].at.fail("member %d is in no region; add it to a region line", id)
		}
	}
	return nil
}

func (s *stated) unknownRegion(at place, name string) error {
	var names []string
	for _, r := range s.regions {
		names = append(names, r.name)
	}
	return at.fail("there is no region %q%s; declare it: region %s MEMBER …", name, suggest.DidYouMean(name, names, ""), name)
}

// regionNamed and regionOf return an index in regions, or -1.
func (s *stated) regionNamed(name string) int {
	return slices.IndexFunc(s.regions, func(r region) bool { return r.name == name })
}

func (s *stated) regionOf(id raft.NodeID) int {
	return slices.IndexFunc(s.regions, func(r region) bool { return slices.Contains(r.members, id) })
}

// roundTrip is the time that is added between two regions, µs. -1 stands for no region.
func (s *stated) roundTrip(a, b int) int64 {
	if a >= 0 && b >= 0 {
		if trip := s.tripBetween(s.regions[a].name, s.regions[b].name); trip != nil {
			return trip.micros
		}
	}
	if s.otherTrips == nil || a == b && a >= 0 {
		return 0
	}
	return s.otherTrips.micros
}

// apply puts the timings into a plan, before the "set" lines.
func (s *stated) apply(p *Plan) {
	p.stated, p.relay = s, s.relay // even with "swarm", the seed doesn't choose the network
	p.Net.Ordered = p.Net.Ordered || s.ordered
	if s.preVoteStated {
		p.Raft.DisablePreVote = s.preVoteOff
	}
	if s.syncStated {
		p.Disk.SyncMean = s.sync.least + s.sync.spread/2
	}
	if s.preVoteOff || s.checkQuorumOff {
		p.Stable = false // V2 needs both
	}
	if s.tick == 0 {
		return
	}
	r, k := &p.Raft, &p.Replica
	for _, ticks := range []*int{&r.PeerClosedTicks, &k.RequestTimeoutTicks, &k.ScrubTicks, &k.ScrubPauseTicks, &k.WatchProgressTicks, &k.CheckpointTicks} {
		*ticks = int(int64(*ticks) * r.TickMicros / s.tick) // the same duration as before
	}
	r.TickMicros, r.ElectionTicks, r.HeartbeatTicks = s.tick, int(s.election.least/s.tick), int(s.heartbeat/s.tick)
	if s.heartbeat == 0 {
		r.HeartbeatTicks = r.ElectionTicks / 10
	}
	p.Converge = max(p.Converge, 30*(s.election.least+s.election.spread))
}

// spreadTicks is the value of raft.Config.ElectionSpreadTicks.
func (s *stated) spreadTicks() int {
	if s == nil || s.tick == 0 {
		return 0
	}
	return int(max(1, s.election.spread/s.tick))
}

func (s *stated) withoutCheckQuorum() bool { return s != nil && s.checkQuorumOff }

// addDistances lengthens the links between members.
func (n *network) addDistances(s *stated) {
	if s == nil || len(s.trips) == 0 && s.otherTrips == nil {
		return
	}
	var regions [maxMembers + 1]int
	for id := range regions {
		regions[id] = s.regionOf(raft.NodeID(id))
	}
	for from, a := range regions {
		for to, b := range regions {
			n.slow[from][to] += s.roundTrip(a, b) / 2
		}
	}
}

// scheduleFirstTick starts a process's clock. With a stated election timeout each clock has its
// own phase, as on real machines: clocks in step would round nearby timeouts to the same instant.
func (n *Node) scheduleFirstTick() {
	if n.w.plan.stated.spreadTicks() == 0 {
		n.scheduleTick()
		return
	}
	n.later(n.w.nodeDraw.Between(1, n.tickMicros), eventTick, n.onTick)
}

// print adds the timings that the plan's exported fields don't show.
func (s *stated) print(w io.Writer) {
	if s == nil {
		return
	}
	var parts []string
	if s.tick != 0 {
		parts = append(parts, "election "+s.election.String())
	}
	if s.checkQuorumOff {
		parts = append(parts, "checkquorum off")
	}
	if s.relay {
		parts = append(parts, "relay on")
	}
	if s.syncStated {
		parts = append(parts, "fsync "+s.sync.String())
	}
	if s.jitter > 0 {
		parts = append(parts, "jitter "+durationText(s.jitter))
	}
	for _, r := range s.regions {
		parts = append(parts, fmt.Sprintf("region %s %v", r.name, r.members))
	}
	for _, t := range s.trips {
		parts = append(parts, fmt.Sprintf("rtt %s %s %s", t.between[0].text, t.between[1].text, durationText(t.micros)))
	}
	if s.otherTrips != nil {
		parts = append(parts, "rtt "+durationText(s.otherTrips.micros))
	}
	if len(parts) > 0 {
		fmt.Fprintf(w, "  stated   %s\n", strings.Join(parts, ", "))
	}
}
