package timed

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/sim/internal/random"
)

const ms = time.Millisecond

// loadCase is a cluster and its clients. Members are numbered by their first role: 0 is the leader.
type loadCase struct {
	seed     uint64
	members  int
	slowness time.Duration // of all apply actors
	phases   []conditions  // of equal length
	odd      int           // the member that has the oddity
	oddity   string
	clients  []load
	modest   bool // each member has a bystander
}

// The oddities of a member.
const (
	slowApply = "slow apply"
	slowDisk  = "slow disk"
	farAway   = "far away"
	cutOff    = "cut off"
	restarted = "restarted"
)

// conditions are the disks and links of a phase.
type conditions struct {
	disk               diskKind
	roundTrip, linkKiB time.Duration
}

// diskKind is a shipped profile, or a disk on which slowIn of every slowOf syncs are slow.
type diskKind struct {
	profile        string
	spent          bool // the profile has no burst credits left
	fast, slow     time.Duration
	slowIn, slowOf int
}

// load is one client. It is a closed loop if it has callers, and otherwise sends bursts at a fixed mean rate.
type load struct {
	member    int
	command   command
	callers   int
	rate      float64 // requests per second
	burst     int
	impatient bool // every tenth request is canceled after 20 ms
}

// command puts a value after it has compared all comparedKeys keys some times. If sorts is set, the command sorts those
// keys instead, which occupies only the client's member.
type command struct {
	bytes, comparisons int
	sorts              bool
}

const comparedKeys = 2000

func (c command) request(i int) replica.Request {
	put := &mvcc.PutRequest{Key: key("k", i), Value: make([]byte, c.bytes)}
	if c.comparisons == 0 {
		return write(put)
	}
	from, end := span("keys")
	if c.sorts {
		oldest := &mvcc.RangeRequest{Key: from, End: end, Limit: 1, SortTarget: mvcc.SortByCreate, SortOrder: mvcc.SortAscend}
		return write(&mvcc.TxnRequest{Success: append(slices.Repeat([]mvcc.Op{{Range: oldest}}, c.comparisons), mvcc.Op{Put: put})})
	}
	all := []mvcc.Compare{{Key: from, End: end, Target: mvcc.CompareMod, Op: mvcc.CompareGreater}}
	return write(&mvcc.TxnRequest{Compare: slices.Repeat(all, c.comparisons), Success: []mvcc.Op{{Put: put}}})
}

// requests returns a source of requests that rotate through some keys.
func (c command) requests() (next func() replica.Request) {
	made, sent := make([]replica.Request, 1+1<<20/(c.bytes+4000)), 0
	for i := range made {
		made[i] = c.request(i)
	}
	return func() replica.Request {
		sent++
		return made[sent%len(made)]
	}
}

// applyTime is the command's time in an apply actor of normal speed.
func (c command) applyTime() time.Duration {
	return commandCost + changeCost + perKiB(writtenKiB, int64(c.bytes)) + time.Duration(c.comparisons*comparedKeys)*examinedCost
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func drawCase(seed uint64) *loadCase {
	r := random.New(seed, "load case").Rand
	c := &loadCase{seed: seed, members: pick(r, 1, 1, 2, 3, 3, 3, 3, 4, 5), slowness: pick[time.Duration](r, 1, 12, 12, 12, 12)}
	for range pick(r, 1, 1, 2) {
		c.phases = append(c.phases, drawConditions(r))
	}
	if c.members >= 3 {
		c.odd = r.IntN(c.members)
		c.oddity = pick(r, "", "", "", slowApply, slowDisk, farAway, cutOff, restarted)
	}
	switch r.IntN(6) {
	case 0:
		c.addClosed(r, 1)
	case 1:
		c.addClosed(r, pick(r, 1, 1, min(c.members, 3)))
		c.modest = true
	case 2:
		c.slowness = 12
		c.clients = []load{{member: c.drawMember(r), command: c.drawLongCommand(r), callers: 1}}
		c.addOpen(r, 1+r.IntN(2), 0.3)
		c.clients[0].command.sorts = r.IntN(4) == 0
	default:
		c.addOpen(r, 1+r.IntN(4), 0.7)
		c.modest = r.IntN(4) == 0
	}
	return c
}

func drawConditions(r *rand.Rand) conditions {
	disk := pick(r,
		diskKind{profile: pick(r, diskmodel.Names()...), spent: r.IntN(2) == 0},
		diskKind{fast: pick(r, ms/2, 2*ms, 10*ms, 40*ms, 300*ms)},
		diskKind{fast: ms, slow: pick(r, 30*ms, 100*ms, 300*ms), slowIn: 1 + r.IntN(7), slowOf: 10},
		diskKind{fast: pick(r, ms, 5*ms), slow: pick(r, 100*ms, 400*ms), slowIn: 1, slowOf: pick(r, 30, 100, 300)},
	)
	return conditions{disk: disk, roundTrip: pick(r, ms/5, ms/5, 2*ms, 20*ms, 80*ms), linkKiB: pick(r, peerKiB/3, peerKiB, 3*peerKiB)}
}

// drawMember returns a member that stays reachable.
func (c *loadCase) drawMember(r *rand.Rand) int {
	m := r.IntN(c.members)
	if m == c.odd && c.interrupted() {
		return (m + 1) % c.members
	}
	return m
}

func (c *loadCase) interrupted() bool { return c.oddity == cutOff || c.oddity == restarted }

func (c *loadCase) drawLongCommand(r *rand.Rand) command {
	return command{comparisons: int(pick(r, 30*ms, 100*ms, 300*ms) / c.slowness / command{comparisons: 1}.applyTime())}
}

func (c *loadCase) drawCommand(r *rand.Rand) command {
	if c.slowness == 1 { // a fast apply actor would take much CPU time to saturate
		return command{bytes: pick(r, 4000, 30_000, 300_000)}
	}
	return pick(r, command{bytes: pick(r, 100, 4000)}, command{bytes: pick(r, 30_000, 50_000, 300_000)},
		command{comparisons: pick(r, 1, 4)}, command{bytes: 1000, comparisons: 2}, c.drawLongCommand(r))
}

// serviceTime estimates for how long a command occupies the busiest resource. It only sizes the loads.
func (c *loadCase) serviceTime(q command) time.Duration {
	longest := q.applyTime() * c.slowness
	if c.oddity == slowApply {
		longest *= 2
	}
	for _, p := range c.phases {
		kib := diskKiB + 2*p.disk.longest()/(16<<10) // two syncs for UncommittedBytesMax
		if p.disk.spent {
			kib *= 4
		}
		if c.members > 1 {
			kib = max(kib, p.linkKiB)
		}
		longest = max(longest, perKiB(kib, int64(q.bytes+50)))
	}
	return longest
}

// addClosed adds one closed-loop client, with connections to some members.
func (c *loadCase) addClosed(r *rand.Rand, connections int) {
	q := c.drawCommand(r)
	backlog := pick(r, 50*ms, 400*ms, 1500*ms)
	callers := min(int(backlog/c.serviceTime(q)), 20_000, 40<<20/(q.bytes+1))
	for range connections {
		c.clients = append(c.clients, load{member: c.drawMember(r), command: q, callers: max(callers/connections, 1)})
	}
}

// addOpen adds open loads that together use at most the given share of the estimated capacity. To save CPU time, most
// cases also limit the requests and bytes per second.
func (c *loadCase) addOpen(r *rand.Rand, clients int, share float64) {
	share *= pick(r, 0.3, 0.7, 1)
	allowance := pick(r, 1.0, 1, 1, 1, 1, 1, 1, 8)
	for range clients {
		q := c.drawCommand(r)
		rate := min(share/c.serviceTime(q).Seconds(), allowance*500, allowance*4e6/float64(q.bytes+1)) / float64(clients)
		burst := max(int(rate*pick(r, 0, 0.02, 0.1, 0.5)), 1)
		c.clients = append(c.clients, load{member: c.drawMember(r), command: q, rate: rate, burst: burst, impatient: r.IntN(4) == 0})
	}
}

// longest returns the duration of a slow sync.
func (d diskKind) longest() time.Duration {
	if d.profile != "" {
		return d.load().Sustained()
	}
	return max(d.fast, d.slow)
}

func (d diskKind) load() *diskmodel.Profile {
	profile, err := diskmodel.Load(d.profile, os.Open)
	check(err)
	return profile
}

// open returns a value for Member.Sync.
func (d diskKind) open(r *rand.Rand, now time.Duration) func(time.Duration, int64) time.Duration {
	if d.profile != "" {
		profile := d.load()
		profile.Credits = 100
		if d.spent {
			profile.Credits = 0
		}
		return diskmodel.New(profile, r, now).Sync
	}
	var deck []int // drawing without replacement makes two runs more alike
	return func(_ time.Duration, bytes int64) time.Duration {
		if len(deck) == 0 {
			deck = r.Perm(max(d.slowOf, 1))
		}
		latency := d.fast
		if deck[0] < d.slowIn {
			latency = d.slow
		}
		deck = deck[1:]
		return latency + perKiB(diskKiB, bytes)
	}
}

func (d diskKind) String() string {
	switch {
	case d.spent:
		return d.profile + " without credits"
	case d.profile != "":
		return d.profile
	case d.slowIn == 0:
		return d.fast.String()
	}
	return fmt.Sprintf("%v, %d in %d %v", d.fast, d.slowIn, d.slowOf, d.slow)
}

func (c *loadCase) String() string {
	parts := []string{fmt.Sprintf("%d members, slowness %d", c.members, c.slowness)}
	if c.oddity != "" {
		parts = append(parts, fmt.Sprintf("member %d %s", c.odd, c.oddity))
	}
	for _, p := range c.phases {
		parts = append(parts, fmt.Sprintf("[disk %v; link %v, %d MB/s]", p.disk, p.roundTrip, 1024*time.Microsecond/p.linkKiB))
	}
	for _, l := range c.clients {
		pattern := fmt.Sprintf("%.1f/s in bursts of %d", l.rate, l.burst)
		if l.callers > 0 {
			pattern = fmt.Sprint(l.callers, " callers")
		}
		took := (l.command.applyTime() * c.slowness).Round(ms / 100)
		if l.command.sorts {
			pattern += " that sort"
		}
		parts = append(parts, fmt.Sprintf("at %d: %s, %d B, %v", l.member, pattern, l.command.bytes, took))
	}
	return strings.Join(parts, "; ")
}
