package explore

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strconv"

	"github.com/holdfast-db/holdfast/sim"
)

// An action changes only the future of a run. While the user watches, Prepare runs the past again and suspends these
// runs at regular times. The next action then continues the latest run that precedes the action.

const (
	standbyEvery = 8_000_000 // µs between the suspended runs; more than the page simulates ahead (web/address.js)
	standbySlice = 500_000   // µs that one call of Prepare simulates
)

// standbys are guarded by lastRun.
var standbys struct {
	request *Request // the latest run without a script; nil: there is nothing to prepare
	runs    []*sim.Standby
}

// run simulates a request, from the latest suspended run that has the same past. Up to the time of that run,
// which run returns, the film equals the previous film.
func run(q *Request, o sim.Options) (r sim.Result, unchanged int64) {
	s := &standbys
	s.runs = slices.DeleteFunc(s.runs, func(r *sim.Standby) bool {
		fresh, err := q.options()
		if err == nil && r.Adopt(fresh) {
			return false
		}
		r.Close()
		return true
	})
	s.request = nil
	if q.Seed == 0 && (q.Sandbox != 0 || len(q.Acts) > 0) {
		s.request = q
	}
	if len(s.runs) == 0 {
		return sim.Run(o), 0
	}
	latest := s.runs[0]
	s.runs, unchanged = slices.Clone(s.runs[1:]), latest.Time()
	return latest.Finish(), unchanged
}

// Kept counts the items at the start of a film's longest lists that an abridged Answer omits.
type Kept struct {
	Looks  int `json:"looks"`
	Frames int `json:"frames"`
	Timers int `json:"timers"`
}

// Abridge omits items that equal those of the previous Answer with a film. It is for a program with a single client.
func (a *Answer) Abridge() {
	if a.unchanged == 0 {
		return
	}
	f := *a.Film
	a.Film, a.Kept = &f, &Kept{
		Looks:  sort.Search(len(f.Looks), func(i int) bool { return f.Looks[i].At > a.unchanged }),
		Frames: sort.Search(len(f.Frames), func(i int) bool { return f.Frames[i].Sent > a.unchanged }),
		Timers: sort.Search(len(f.Timers), func(i int) bool { return f.Timers[i].At > a.unchanged }),
	}
	f.Looks, f.Frames, f.Timers = f.Looks[a.Kept.Looks:], f.Frames[a.Kept.Frames:], f.Timers[a.Kept.Timers:]
}

// standbyTimes lists the times for suspended runs, the latest first. The next action often follows the last one closely.
func (q *Request) standbyTimes() (times []int64) {
	if len(q.Acts) > 0 {
		seconds, _ := strconv.ParseFloat(actLine().FindStringSubmatch(q.Acts[len(q.Acts)-1])[1], 64) // withActs has checked the syntax
		if t := int64(math.Round(seconds*1e6)) - 1; t > max(standbyEvery, q.Until-standbyEvery) {
			times = append(times, t)
		}
	}
	for t := q.Until - standbyEvery; t > 0; t -= standbyEvery {
		times = append(times, t)
	}
	return times
}

// Prepare does a short part of the work that speeds up the next action in the latest run. It returns false when no work is left.
func Prepare() bool {
	lastRun.Lock()
	defer lastRun.Unlock()
	s := &standbys
	if s.request == nil {
		return false
	}
	for i, target := range s.request.standbyTimes() {
		if i == len(s.runs) {
			o, err := s.request.options()
			if err != nil {
				return false // play has reported the error
			}
			s.runs = append(s.runs, sim.NewStandby(o))
		} else if s.runs[i].Time() >= target {
			continue
		}
		if r := s.runs[i]; !r.Advance(min(target, r.Time()+standbySlice)) {
			s.request, s.runs = nil, slices.Delete(s.runs, i, i+1) // the run ends early
		}
		slices.SortStableFunc(s.runs, func(a, b *sim.Standby) int { return cmp.Compare(b.Time(), a.Time()) })
		return s.request != nil
	}
	return false
}
