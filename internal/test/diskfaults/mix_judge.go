package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/wal"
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

func (r *mixRound) judge(ctx context.Context) (outcome string, err error) {
	expected := 0
	for _, d := range r.disks {
		expected = max(expected, d.known)
	}
	manager := serviceManager{starts: map[*proc.Member]int{}}
	served := false
	var state error
	for now := time.Duration(0); now < r.allowed && ctx.Err() == nil; now = time.Since(r.began) {
		if err := manager.keep(ctx, 100*time.Millisecond, func() bool { return true }, r.cluster.Members...); err != nil {
			return "", err
		}
		_, lie := r.look(ctx, expected, r.besideUnforced())
		if lie != nil {
			return "", lie
		}
		if err := r.stopUsurpers(); err != nil {
			return "", err
		}
		complete, lie := r.look(ctx, expected, r.cluster.Members)
		if lie != nil {
			return "", lie
		}
		served = served || complete > 0
		if state = r.allVote(ctx); complete == 3 && state == nil {
			took := time.Since(r.began)
			return fmt.Sprintf("recovers in %.0f s", took.Seconds()), errors.Join(r.nobodyEnded(manager), r.goesOn(ctx, expected), r.keptData())
		}
		if !served && !r.mustComeBack() && now > hopeless {
			return r.recover(ctx)
		}
		time.Sleep(100 * time.Millisecond)
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	return "", fmt.Errorf("not all members recovered within %v: %w", r.allowed, state)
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
func (r *mixRound) besideUnforced() (all []*proc.Member) {
	for _, c := range r.draw.beside {
		if !c.forced {
			all = append(all, r.beside.Members[c.member])
		}
	}
	return all
}

// usurped reports whether an unforced copy of a member has served in the member's place.
func (r *mixRound) usurped(member int) bool {
	duplicate := r.beside.Members[member]
	return slices.Contains(r.besideUnforced(), duplicate) && logged(duplicate, "ready to serve client requests")
}

// stopUsurpers kills the copies that have taken over. A member that ran all along must not have lost its place.
func (r *mixRound) stopUsurpers() error {
	for i, duplicate := range r.beside.Members {
		switch {
		case !r.usurped(i) || !duplicate.Running():
		case r.members[i].fate == runsOn:
			return fmt.Errorf("a duplicate has served although %s was running", duplicate.Name)
		default:
			if err := duplicate.Kill(); err != nil {
				return err
			}
		}
	}
	return nil
}

// look reads from each process alone, and returns how many serve. It is an error if one serves without a key.
func (r *mixRound) look(ctx context.Context, expected int, processes []*proc.Member) (serving int, err error) {
	known := keys{next: expected}
	missing, errs := make([]int, len(processes)), make([]error, len(processes))
	var reads sync.WaitGroup
	for i, m := range processes {
		reads.Go(func() { missing[i], errs[i] = known.read(ctx, m) })
	}
	reads.Wait()
	for i, m := range processes {
		switch {
		case errs[i] != nil:
		case missing[i] > 0:
			err = errors.Join(err, fmt.Errorf("%s serves without %d of %d keys", m.DataDir, missing[i], expected))
		default:
			serving++
		}
	}
	return serving, err
}

// allVote returns nil if each member says that three vote, and that it is one of them: a member that joins is listed as a
// voter before it is one.
func (r *mixRound) allVote(ctx context.Context) error {
	for _, m := range r.cluster.Members {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		c, err := connect(m)
		if err != nil {
			return err
		}
		defer c.Close()
		list, err := c.MemberList(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		voters := 0
		for _, listed := range list.Members {
			if !listed.IsLearner {
				voters++
			}
		}
		if voters != 3 || len(list.Members) != 3 {
			return fmt.Errorf("%s counts %d voters among %d members", m.Name, voters, len(list.Members))
		}
		if err := ready(ctx, m); err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	return nil
}

// ready asks /readyz, which passes only once the member votes.
func ready(ctx context.Context, m *proc.Member) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.ClientURL+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("/readyz: %s", body)
	}
	return err
}

// keptData checks rule 4.
func (r *mixRound) keptData() error {
	for i, m := range r.cluster.Members {
		now, err := wal.Identify(disk.ReadOnly{}, m.DataDir)
		if err != nil {
			return err
		}
		segments, _ := filepath.Glob(filepath.Join(m.DataDir, "set-aside", "*", "*.wal")) // the pattern is valid
		if r.members[i].fate != emptied && now != r.disks[i].identity && len(segments) == 0 {
			return fmt.Errorf("%s has rejoined, and its old data is gone", m.Name)
		}
	}
	return nil
}

// goesOn kills the member that ended first, and writes with the votes of the others.
func (r *mixRound) goesOn(ctx context.Context, expected int) error {
	if err := r.cluster.Members[r.ends[0]].Kill(); err != nil {
		return err
	}
	r.keys.next = expected
	if err := r.write(ctx); err != nil {
		return fmt.Errorf("the other two members make no progress without n%d: %w", r.ends[0]+1, err)
	}
	return nil
}

// nobodyEnded checks the second half of rule 2. manager has started those again that had ended.
func (r *mixRound) nobodyEnded(manager serviceManager) error {
	for i, m := range r.cluster.Members {
		f := r.members[i].fate
		switch {
		case r.usurped(i):
		case logged(m, "another process runs as this member"):
			return fmt.Errorf("%s exited because of a duplicate started from its disk copy", m.Name)
		case r.mustComeBack() && (f == runsOn || f == kept) && manager.starts[m] > 0:
			return fmt.Errorf("%s exited although its disk is intact", m.Name)
		}
	}
	return nil
}

// recover does what docs/recovery.md says.
func (r *mixRound) recover(ctx context.Context) (outcome string, err error) {
	if err := r.named(); err != nil {
		return "", err
	}
	if err := r.end(); err != nil {
		return "", err
	}
	best, err := r.furthest(ctx)
	if err != nil {
		return "", err
	}
	m, loss := r.cluster.Members[best], ""
	if out, err := r.command(ctx, "recover", m.DataDir); err != nil {
		if !strings.Contains(out, "--accept-loss") {
			return "", err
		}
		loss = ", with --accept-loss"
		if _, err := r.command(ctx, "recover", "--accept-loss", m.DataDir); err != nil {
			return "", err
		}
	}
	limit, cancel := context.WithTimeout(ctx, recoveryTime)
	defer cancel()
	if err := m.Restart(limit); err != nil {
		return "", err
	}
	for i, other := range r.cluster.Members {
		if i == best {
			continue
		}
		if _, err := r.command(ctx, "recover", "--set-aside", other.DataDir); err != nil && r.members[i].fate != emptied {
			return "", err
		}
		if err := other.Start(); err != nil {
			return "", err
		}
	}
	held := 0
	for _, d := range r.disks {
		held = max(held, d.held)
	}
	for begin := time.Now(); limit.Err() == nil; time.Sleep(100 * time.Millisecond) {
		complete, lie := r.look(ctx, held, r.cluster.Members)
		if lie != nil {
			return "", lie
		}
		if err = r.allVote(ctx); complete == 3 && err == nil {
			return fmt.Sprintf("recovered from n%d%s in %.0f s", best+1, loss, time.Since(begin).Seconds()), r.goesOn(ctx, held)
		}
	}
	return "", fmt.Errorf("not all members recovered after holdfast recover: %w", err)
}

// named checks that a log names the command.
func (r *mixRound) named() error {
	for _, m := range r.cluster.Members {
		if logged(m, "holdfast recover") {
			return nil
		}
	}
	return errors.New("no member is serving, and no log suggests holdfast recover")
}

// logged reports whether any process of a member has said so.
func logged(m *proc.Member, words string) bool {
	log, err := os.ReadFile(m.LogPath)
	return err == nil && bytes.Contains(log, []byte(words))
}

// furthest asks each disk how far it is.
func (r *mixRound) furthest(ctx context.Context) (best int, err error) {
	var term, index uint64
	best = -1
	for i, m := range r.cluster.Members {
		out, err := r.command(ctx, "recover", "--plan", "-o", "json", m.DataDir)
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
			best, term, index = i, plan.Term, plan.Index
		}
	}
	if best < 0 {
		return 0, errors.New("holdfast recover found no usable data directory")
	}
	return best, nil
}

func (r *mixRound) command(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, r.binary, args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return stderr.String(), fmt.Errorf("holdfast %s: %w\n%s", strings.Join(args, " "), err, stderr.String())
	}
	return string(out), nil
}
