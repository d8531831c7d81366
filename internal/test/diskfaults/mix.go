package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/wal"
)

const (
	// mixKeys are written at each step of a round.
	mixKeys = 12
	// remembered is how long members take to write down how far the others' logs go (raft/doc.go: a second).
	remembered = 1500 * time.Millisecond
)

// mixRound carries out what a seed has drawn, and judges by rules what becomes of the cluster (mix_judge.go).
type mixRound struct {
	*draw
	dir     string
	binary  string
	args    []string
	allowed time.Duration // until all members are back
	cluster *proc.Cluster
	beside  *proc.Cluster // processes on copies
	keys    keys
	disks   [3]diskState
	began   time.Time // when the last member was started
}

// diskState is what the harness knows of a disk that a member starts with.
type diskState struct {
	identity wal.Identity              // before the fault
	copied   int                       // acknowledged keys when the copy was taken
	known    int                       // acknowledged keys when the disk was last in use
	held     int                       // keys that are certainly on it
	spoilt   struct{ first, last int } // with damaged: the keys in that record
}

func (r *mixRound) run(ctx context.Context) (outcome string, err error) {
	defer func() { err = errors.Join(err, r.end()) }()
	for _, step := range []func(context.Context) error{r.begin, r.copyDisks, r.endMembers, r.startMembers} {
		if err := step(ctx); err != nil {
			return "", fmt.Errorf("setting up the round: %w", err)
		}
	}
	return r.judge(ctx)
}

func (r *mixRound) end() error {
	var errs []error
	for _, c := range []*proc.Cluster{r.cluster, r.beside} {
		if c != nil {
			errs = append(errs, c.KillAll())
		}
	}
	return errors.Join(errs...)
}

func (r *mixRound) begin(ctx context.Context) (err error) {
	options := proc.Options{Binary: r.binary, Members: 3, Args: append(holdfast(r.binary).args, r.args...), Dir: filepath.Join(r.dir, "members")}
	if r.cluster, err = proc.New(options); err != nil {
		return err
	}
	options.Dir = filepath.Join(r.dir, "beside")
	if r.beside, err = proc.New(options); err != nil {
		return err
	}
	for i, m := range r.cluster.Members {
		if r.releases == allOld || r.releases == oneOld && i == r.old {
			binary, err := proc.Released(ctx, r.release())
			if err != nil {
				return err
			}
			m.SetBinary(binary)
		}
	}
	if err := r.cluster.StartAll(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := r.cluster.WaitReady(ctx); err != nil {
		return err
	}
	if r.large {
		if err := r.fill(ctx); err != nil {
			return err
		}
	}
	return r.write(ctx)
}

// fill writes until each member has a snapshot.
func (r *mixRound) fill(ctx context.Context) error {
	for _, m := range r.cluster.Members {
		for {
			files, err := snapshots(m.DataDir)
			if err != nil {
				return err
			}
			if len(files) > 0 {
				break
			}
			if err := fill(ctx, r.cluster.Members, 8<<20); err != nil {
				return err
			}
		}
	}
	return nil
}

// write writes keys through the members that run. A put that failed may have been carried out; it is repeated.
func (r *mixRound) write(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	running := slices.DeleteFunc(slices.Clone(r.cluster.Members), func(m *proc.Member) bool { return !m.Running() })
	for end := r.keys.next + mixKeys; r.keys.next < end && ctx.Err() == nil; {
		try, cancel := context.WithTimeout(ctx, 5*time.Second)
		err = r.keys.write(try, running, end-r.keys.next)
		cancel()
	}
	return err
}

// copyDisks copies disks of members that are down, and lets the cluster take more keys after each copy.
func (r *mixRound) copyDisks(ctx context.Context) error {
	if r.site {
		if err := r.cluster.Stop(patience); err != nil {
			return err
		}
	}
	for _, i := range r.copies {
		m := r.cluster.Members[i]
		if m.Running() {
			if err := r.endOne(i); err != nil {
				return err
			}
		}
		r.disks[i].copied = r.keys.next
		if err := os.CopyFS(r.copyOf(i), os.DirFS(m.DataDir)); err != nil {
			return err
		}
		if r.site {
			continue
		}
		if err := r.restartAndWrite(ctx); err != nil {
			return err
		}
	}
	if r.site {
		return r.restartAndWrite(ctx)
	}
	return nil
}

func (r *mixRound) restartAndWrite(ctx context.Context) error {
	limit, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := errors.Join(r.cluster.StartAll(), r.cluster.WaitReady(limit), r.write(ctx)); err != nil {
		return err
	}
	for _, m := range r.cluster.Members { // each has all, so that each copy is worth something
		for limit.Err() == nil {
			if missing, err := r.keys.missing(limit, m); err == nil && missing == 0 {
				break
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
	time.Sleep(remembered)
	return limit.Err()
}

func (r *mixRound) copyOf(i int) string { return filepath.Join(r.dir, fmt.Sprint("copy", i+1)) }

func (r *mixRound) endOne(i int) error {
	if r.members[i].killed {
		return r.cluster.Members[i].Kill()
	}
	return r.cluster.Members[i].Stop(patience)
}

// endMembers ends them one after the other, and gives each the disk that was drawn.
func (r *mixRound) endMembers(ctx context.Context) (err error) {
	for i := range r.disks {
		r.disks[i].held = r.keys.next
	}
	down := 0
	for _, i := range r.ends {
		if r.members[i].fate == runsOn {
			continue
		}
		if err := r.endOne(i); err != nil {
			return err
		}
		r.disks[i].known = r.keys.next
		if down++; down > 1 {
			continue
		}
		if err := r.write(ctx); err != nil {
			return err
		}
		for other := range r.disks {
			if other != i {
				r.disks[other].held = r.keys.next // neither of the two could be missed
			}
		}
	}
	for i := range r.members {
		if r.members[i].fate == runsOn {
			r.disks[i].known = r.keys.next
		}
		if r.disks[i].identity, err = wal.Identify(disk.ReadOnly{}, r.cluster.Members[i].DataDir); err != nil {
			return err
		}
		if err := r.exchange(i); err != nil {
			return err
		}
	}
	return nil
}

// exchange makes of a disk what was drawn.
func (r *mixRound) exchange(i int) error {
	m, disk, drawn := r.cluster.Members[i], &r.disks[i], r.members[i]
	switch drawn.fate {
	case older, forced:
		disk.known, disk.held = disk.copied, disk.copied
		return errors.Join(m.Wipe(), os.CopyFS(m.DataDir, os.DirFS(r.copyOf(i))))
	case emptied:
		disk.known, disk.held = 0, 0
		return m.Wipe()
	case damaged:
		server := holdfast(r.binary)
		place, err := server.locate(m.DataDir, keyName(disk.held*drawn.part/16))
		if err != nil {
			return err
		}
		if disk.spoilt.first, disk.spoilt.last, err = place.keys(); err != nil {
			return err
		}
		disk.held = max(disk.spoilt.first-1, 0) // the key before may count as damaged, too, if the leader has changed in between
		return placeFaults[drawn.fault].harm(site{server: server, dataDir: m.DataDir, place: place})
	case superLost:
		disk.known = 0
		return os.Remove(filepath.Join(m.DataDir, "super"))
	}
	return nil
}

// startMembers starts what was drawn, in that order.
func (r *mixRound) startMembers(ctx context.Context) error {
	if err := r.startBeside(false); err != nil {
		return err
	}
	for n, i := range r.starts {
		m, drawn := r.cluster.Members[i], r.members[i]
		if drawn.fate == runsOn {
			continue
		}
		if r.releases == allOld {
			m.SetBinary(r.binary)
		}
		if drawn.fate == forced {
			if err := r.force(ctx, m); err != nil {
				return err
			}
		}
		if err := m.Start(); err != nil {
			return err
		}
		if n == 0 && r.count(emptied) == 2 {
			if err := answers(ctx, m); err != nil {
				return err
			}
		}
		time.Sleep(drawn.pause)
	}
	if r.releases == oneOld {
		if err := r.upgrade(r.cluster.Members[r.old]); err != nil {
			return err
		}
	}
	r.began = time.Now()
	return errors.Join(r.startBeside(true), ctx.Err())
}

// startBeside starts those copies that come last, or the others.
func (r *mixRound) startBeside(last bool) error {
	for _, c := range r.draw.beside {
		if c.last != last {
			continue
		}
		m := r.beside.Members[c.member]
		if err := os.CopyFS(m.DataDir, os.DirFS(r.copyOf(c.member))); err != nil {
			return err
		}
		if c.forced {
			m.SetExtra("--force-new-cluster")
		}
		if err := m.Start(); err != nil {
			return err
		}
	}
	return nil
}

// force starts a member with --force-new-cluster while the others have a quorum. The member must refuse.
func (r *mixRound) force(ctx context.Context, m *proc.Member) error {
	if err := r.write(ctx); err != nil {
		return err
	}
	for i := range r.disks {
		if r.cluster.Members[i] != m {
			r.disks[i].known, r.disks[i].held = r.keys.next, r.keys.next
		}
	}
	ctx, cancel := context.WithTimeout(ctx, recoveryTime)
	defer cancel()
	if err := m.Restart(ctx, "--force-new-cluster"); err == nil || ctx.Err() != nil || !logged(m, "--force-new-cluster: ") {
		return fmt.Errorf("%s accepted --force-new-cluster although a quorum was running", m.Name)
	}
	return nil
}

func (r *mixRound) upgrade(m *proc.Member) error {
	time.Sleep(idle)
	if m.Running() {
		if err := m.Stop(patience); err != nil {
			return err
		}
	}
	m.SetBinary(r.binary)
	return m.Start()
}

// answers waits until a member's peer port is open.
func answers(ctx context.Context, m *proc.Member) error {
	u, err := url.Parse(m.ListenPeerURL)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for ctx.Err() == nil {
		if c, err := net.Dial("tcp", u.Host); err == nil {
			return c.Close()
		}
		time.Sleep(10 * time.Millisecond)
	}
	return fmt.Errorf("%s doesn't respond to its peers: %w", m.Name, ctx.Err())
}
