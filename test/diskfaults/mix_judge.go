package diskfaults

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/test/runner"
)

// The rules:
//
//  1. Whoever serves linearizable reads has every acknowledged key. A cluster that was forced is exempt, since an
//     operator asked for it; and if no disk is left that was in use when a key was written, nobody can know of the key.
//  2. If a quorum has sound disks, or damaged records are all that is wrong and another disk has each, all members are
//     voters again within a minute, and nobody types anything. None of the sound members ends, and no member ends for a
//     copy of its disk.
//     The exception is a copy that has taken over while its member was down: the operator stops that copy, and the
//     member may have to rejoin.
//  3. Else either the same happens, or nobody serves, a log names the command, and the documented steps bring all back
//     with what the best disk held.
//  4. A member that rejoins with a new WAL keeps its old data under set-aside.

// hopeless is how long nobody may serve before an operator steps in, if no quorum has sound disks.
const hopeless = 8 * time.Second

func (r *mixRound) violated(format string, args ...any) {
	r.Must("check the rules", fmt.Errorf(format, args...))
}

func (r *mixRound) judge() string {
	acknowledged, known, held := r.Member(1).Kept(), 0, 0
	for _, d := range r.disks {
		known, held = max(known, d.known), max(held, d.held)
	}
	r.Separate(acknowledged[:known], slices.Concat(all, r.besideUnforced())...)
	r.supervise(5, all...)
	served := false
	var state error
	for now := time.Duration(0); now < r.allowed; now = time.Since(r.began) {
		r.Supervise()
		r.look(r.besideUnforced())
		r.stopUsurpers()
		complete := r.look(all)
		served = served || complete > 0
		if state = r.allVote(); complete == 3 && state == nil {
			took := time.Since(r.began)
			r.nobodyEnded()
			r.goesOn()
			r.keptData()
			return fmt.Sprintf("recovers in %.0f s", took.Seconds())
		}
		if !served && !r.mustComeBack() && now > hopeless {
			r.Separate(acknowledged[:held], all...)
			return r.recover()
		}
		r.Pause(100 * time.Millisecond)
	}
	r.violated("not all members recovered within %v: %v", r.allowed, state)
	return ""
}

// mustComeBack reports whether rule 2 holds for this round.
func (r *mixRound) mustComeBack() bool {
	return r.draw.sound() || r.count(runsOn)+r.count(kept)+r.count(damaged) == 3 && r.mendable()
}

// mendable reports whether damaged disks lack different keys, and none has lost its log's end, for a vote may have been
// there.
func (r *mixRound) mendable() bool {
	for i, m := range r.members {
		if m.fate != damaged {
			continue
		}
		if strings.Contains(placeFaults[m.fault].Name, "the file truncated") {
			return false
		}
		for j, other := range r.members[:i] {
			a, b := r.disks[i].spoilt, r.disks[j].spoilt
			if other.fate == damaged && a.first <= b.last+1 && b.first <= a.last+1 {
				return false
			}
		}
	}
	return true
}

// besideUnforced are the processes on copied disks that weren't forced. They may serve as long as they are right.
func (r *mixRound) besideUnforced() (ns []int) {
	for _, c := range r.beside {
		if !c.forced {
			ns = append(ns, c.member+1+copyOffset)
		}
	}
	return ns
}

// usurped reports whether an unforced copy of a member has served in the member's place.
func (r *mixRound) usurped(n int) bool {
	return slices.Contains(r.besideUnforced(), n+copyOffset) && r.logged(n+copyOffset, "ready to serve client requests")
}

// stopUsurpers kills the copies that have taken over. A member that ran all along must not have lost its place.
func (r *mixRound) stopUsurpers() {
	for i, n := range all {
		switch {
		case !r.usurped(n) || !r.Member(n+copyOffset).Running():
		case r.members[i].fate == runsOn:
			r.violated("a duplicate has served although n%d was running", n)
		default:
			r.kill(n + copyOffset)
		}
	}
}

// look checks rule 1 on these machines, and returns how many serve.
func (r *mixRound) look(ns []int) (serving int) {
	for _, s := range r.ProbeRead(ns) {
		if s.WrongData() {
			r.violated("%s serves without %d keys", s.Name, s.Missing)
		} else if s.State == runner.Serves {
			serving++
		}
	}
	return serving
}

// allVote returns nil if each member votes, and lists exactly three members, all voters.
func (r *mixRound) allVote() error {
	for _, n := range all {
		err := r.Request(n, func(ctx context.Context, c *clientv3.Client) error {
			list, err := c.MemberList(ctx)
			if err != nil {
				return err
			}
			if len(list.Members) != 3 || slices.ContainsFunc(list.Members, (*etcdserverpb.Member).GetIsLearner) {
				return fmt.Errorf("the members are not three voters: %v", list.Members)
			}
			return r.Votes(ctx, n)
		})
		if err != nil {
			return fmt.Errorf("n%d: %w", n, err)
		}
	}
	return nil
}

// keptData checks rule 4.
func (r *mixRound) keptData() {
	for i, n := range all {
		segments, _ := filepath.Glob(filepath.Join(r.Member(n).WALDir(), "set-aside", "*", "*.wal")) // the pattern is valid
		if r.identity(n) != r.disks[i].identity && r.members[i].fate != emptied && len(segments) == 0 {
			r.violated("n%d has rejoined, and its old data is gone", n)
		}
	}
}

// goesOn requires the runner's verdict. It then kills the member that ended first, and writes through the others.
func (r *mixRound) goesOn() {
	r.Must("check the members", r.verdict())
	r.kill(r.ends[0] + 1)
	r.writeKeys()
}

// nobodyEnded checks the second half of rule 2.
func (r *mixRound) nobodyEnded() {
	for i, n := range all {
		switch f := r.members[i].fate; {
		case r.usurped(n):
		case r.logged(n, "another process runs as this member"):
			r.violated("n%d exited because of a duplicate started from its disk copy", n)
		case r.mustComeBack() && (f == runsOn || f == kept) && r.Member(n).Restarts > 0:
			r.violated("n%d exited although its disk is intact", n)
		}
	}
}

// recover follows "Loss of quorum" in docs/recovery.md.
func (r *mixRound) recover() string {
	if !slices.ContainsFunc(all, func(n int) bool { return r.logged(n, "holdfast recover") }) {
		r.violated("no member is serving, and no log suggests holdfast recover")
	}
	r.killAll()
	best, err := r.furthest()
	r.Must("choose a disk", err)
	loss := ""
	out, err := r.command("recover", r.Member(best).DataDir)
	if err != nil && strings.Contains(out, "--accept-loss") {
		loss = ", with --accept-loss"
		_, err = r.command("recover", "--accept-loss", r.Member(best).DataDir)
	}
	r.Must("recover", err)
	deadline := time.Now().Add(recoveryTime)
	r.startReady(best)
	for i, n := range all {
		if n == best {
			continue
		}
		_, err := r.command("recover", "--set-aside", r.Member(n).DataDir)
		if r.members[i].fate != emptied {
			r.Must("recover", err)
		}
		r.Start(n)
	}
	for began := time.Now(); time.Now().Before(deadline); r.Pause(100 * time.Millisecond) {
		complete := r.look(all)
		if err = r.allVote(); complete == 3 && err == nil {
			took := time.Since(began)
			r.goesOn()
			return fmt.Sprintf("recovered from n%d%s in %.0f s", best, loss, took.Seconds())
		}
	}
	r.violated("not all members recovered after holdfast recover: %v", err)
	return ""
}

// logged reports whether any process of a machine has logged these words.
func (c *cluster) logged(n int, words string) bool {
	log, err := os.ReadFile(c.Member(n).LogPath)
	return err == nil && bytes.Contains(log, []byte(words))
}

// furthest returns the machine with the most advanced disk.
func (r *mixRound) furthest() (best int, err error) {
	var term, index uint64
	best = -1
	for i, n := range all {
		out, err := r.command("recover", "--plan", "-o", "json", r.Member(n).DataDir)
		if err != nil {
			if r.members[i].fate == emptied {
				continue
			}
			return 0, err
		}
		var plan struct{ Term, Index uint64 }
		if err := json.Unmarshal([]byte(out), &plan); err != nil {
			return 0, fmt.Errorf("%w: %s", err, out)
		}
		if best < 0 || plan.Term > term || plan.Term == term && plan.Index > index {
			best, term, index = n, plan.Term, plan.Index
		}
	}
	if best < 0 {
		return 0, errors.New("holdfast recover found no usable data directory")
	}
	return best, nil
}

func (r *mixRound) command(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(r.Context, patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, r.Bin.Holdfast, args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return stderr.String(), fmt.Errorf("holdfast %s: %w\n%s", strings.Join(args, " "), err, stderr.String())
	}
	return string(out), nil
}
