package batching

import (
	"math/rand/v2"
	"testing"
	"time"
)

// world is a leader with clients. It moves in steps.
type world struct {
	sync    time.Duration // the logs write one after the other, each for so long; what waits shares the next write
	way     time.Duration // to the other members and back
	clients int           // that wait for an answer and then ask again
	back    time.Duration // from such a client's answer to its next command, and up to 0.2 ms more
	slow    int           // more of them …
	think   time.Duration // … that need so much longer
	leave   time.Duration // when all these clients go; 0: they stay
	every   time.Duration // other clients' commands come at random, one in so long on average; 0: none
}

const step = 50 * time.Microsecond

type command struct {
	came time.Duration
	by   int // the client that waits for its answer; -1: one that doesn't
}

type entry struct {
	committed time.Duration
	commands  []command
}

// run lets three seconds pass. Without g no command waits for others.
func (w world) run(g *Gate) (o outcome) {
	random := rand.New(rand.NewPCG(1, 2))
	returning := map[time.Duration][]int{}
	comesBack := func(client int, from time.Duration) {
		at := from + w.back + time.Duration(1+random.IntN(4))*step
		if client >= w.clients {
			at += w.think
		}
		returning[at] = append(returning[at], client)
	}
	for client := range w.clients + w.slow {
		comesBack(client, step*time.Duration(random.Int64N(1+int64(w.back/step))))
	}
	var waiting []command
	var underWay []entry
	var done, last uint64
	write := -w.sync // when the newest write begins
	timers := map[time.Duration]Timer{}
	for now := step; now < 3*time.Second; now += step {
		for _, client := range returning[now] {
			waiting = append(waiting, command{now, client})
		}
		if w.every > 0 && random.Int64N(int64(w.every)) < int64(step) {
			waiting = append(waiting, command{now, -1})
		}
		var answered []command
		for len(underWay) > 0 && underWay[0].committed <= now {
			answered = append(answered, underWay[0].commands...)
			underWay, done = underWay[1:], done+1
		}
		wait := false
		if g != nil {
			if now%(10*time.Millisecond) == 0 {
				g.Tick()
			}
			g.TimerEnded(timers[now].ID)
			var timer Timer
			if wait, timer = g.HoldCommands(len(waiting), 0, done); timer.Wait != 0 {
				timers[now+timer.Wait] = timer
			}
		}
		if len(waiting) > 0 && !wait {
			last++
			if write <= now {
				write = max(now, write+w.sync)
			}
			underWay = append(underWay, entry{write + w.sync + w.way, waiting})
			if g != nil {
				g.Proposed(len(waiting), last)
			}
			waiting = nil
		}
		for _, c := range answered {
			o.note(now - c.came)
			if c.by >= 0 && (w.leave == 0 || now < w.leave) {
				comesBack(c.by, now)
			}
		}
	}
	o.entries = int(last)
	return o
}

// outcome tells how long commands took.
type outcome struct {
	commands, entries int
	sum, longest      time.Duration
}

func (o *outcome) note(took time.Duration) {
	o.commands++
	o.sum += took
	o.longest = max(o.longest, took)
}

func (o *outcome) mean() time.Duration { return o.sum / time.Duration(o.commands) }

// TestWait compares the outcome with that of a leader whose commands never wait. A real one gains time by
// fewer entries; here they are free, so that all that a wait costs can be seen.
func TestWait(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		name   string
		world  world
		fewer  float64 // so many times fewer entries for a command, at least
		slower float64 // so many times longer a command takes on average, at most
	}{
		{"a client", world{sync: ms * 4 / 5, way: ms / 5, clients: 1, back: step}, 1, 1},
		{"four clients", world{sync: ms * 4 / 5, way: ms / 5, clients: 4, back: step}, 2, 0.9},
		{"a hundred clients", world{sync: ms * 4 / 5, way: ms / 5, clients: 100, back: ms / 5}, 4, 0.95},
		{"one client is slower", world{sync: ms / 5, way: ms / 10, clients: 4, back: step, slow: 1, think: 3 * ms}, 0.9, 1.15},
		{"of eight, too", world{sync: ms * 4 / 5, way: ms / 5, clients: 8, back: step, slow: 1, think: 3 * ms}, 0.9, 1.15},
		{"two kinds of clients", world{sync: ms * 2 / 5, way: ms / 10, clients: 4, back: step, slow: 4, think: 2 * ms}, 0.9, 1.15},
		{"some members' clients", world{sync: ms, way: ms / 5, clients: 4, back: step, slow: 8, think: ms}, 0.9, 1.15},
		{"clients that think", world{sync: ms * 4 / 5, way: ms / 5, clients: 100, back: 20 * ms}, 1, 1.15},
		{"clients that go", world{sync: ms * 4 / 5, way: ms / 5, clients: 100, leave: 100 * ms, every: 2 * ms}, 0.9, 1.15},
		{"clients that don't wait", world{sync: ms * 4 / 5, way: ms / 5, every: ms / 5}, 0.9, 1.15},
		{"many that don't wait", world{sync: ms * 4 / 5, way: ms / 5, every: ms / 20}, 0.9, 1.15},
		{"members far away", world{sync: ms / 2, way: 50 * ms, clients: 100, back: step}, 0.7, 1.1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			without, with := tt.world.run(nil), tt.world.run(gateFor(t, "", nil))
			fewer := float64(without.entries) / float64(without.commands) * float64(with.commands) / float64(with.entries)
			slower := float64(with.mean()) / float64(without.mean())
			rate := float64(with.commands) / float64(without.commands)
			t.Logf("%.2f times fewer entries, %.2f times slower, %.2f of the commands, at most %s", fewer, slower, rate, with.longest)
			if fewer < tt.fewer || slower > tt.slower || rate < 0.9 || with.longest > without.longest+4*ms {
				t.Errorf("want %.2f times fewer, at most %.2f times slower", tt.fewer, tt.slower)
			}
		})
	}
}
