package server

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// trapValue makes a trappedDisk hang.
const trapValue = "the disk hangs at this value"

// trappedDisk blocks the write of trapValue until released is closed. A member on that disk catches up in memory, but
// the leader doesn't promote the member.
type trappedDisk struct {
	disk.FS
	released <-chan struct{}
}

type trappedFile struct {
	disk.File
	released <-chan struct{}
}

func (d trappedDisk) Create(name string) (disk.File, error) { return d.wrap(d.FS.Create(name)) }
func (d trappedDisk) Open(name string) (disk.File, error)   { return d.wrap(d.FS.Open(name)) }

func (d trappedDisk) wrap(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return trappedFile{f, d.released}, nil
}

func (f trappedFile) WriteAt(p []byte, offset int64) (int, error) {
	if bytes.Contains(p, []byte(trapValue)) {
		<-f.released
	}
	return f.File.WriteAt(p, offset)
}

// trappedJoiner is a member that was added to a cluster of one, and has caught up on a trappedDisk.
type trappedJoiner struct {
	*Server
	cluster *cluster
	url     string
	log     *syncBuffer
	began   time.Time
	release func()
}

func startTrappedJoiner(t *testing.T, electionMS int, learner bool) *trappedJoiner {
	c := newCluster(t, 1)
	c.put(trapValue)
	i := c.prepareMember()
	cfg, add := &c.configs[i], c.client(0).MemberAdd
	if learner {
		add = c.client(0).MemberAddAsLearner
	}
	if _, err := add(within(t, poll.Limit), []string{cfg.InitialAdvertisePeerURLs}); err != nil {
		t.Fatal(err)
	}
	released := make(chan struct{})
	j := &trappedJoiner{cluster: c, url: cfg.ListenClientURLs, log: &syncBuffer{}, began: time.Now(), release: sync.OnceFunc(func() { close(released) })}
	t.Cleanup(j.release)
	cfg.Seams.FS, cfg.ElectionMS = trappedDisk{disk.OS{}, released}, electionMS
	cfg.Logger = slog.New(slog.NewTextHandler(j.log, nil))
	c.start(i)
	j.Server = c.members[i]
	c.await("the member's client URL in its own state", func() bool {
		return strings.Contains(fmt.Sprint(j.member.Members()), j.url)
	})
	return j
}

func (j *trappedJoiner) serves() bool {
	select {
	case <-j.Ready():
		return true
	default:
		return false
	}
}

// requireListed compares the member's entry in the first member's list with the wanted state.
func (j *trappedJoiner) requireListed(t *testing.T, started bool) {
	t.Helper()
	list, err := j.cluster.client(0).MemberList(within(t, poll.Limit))
	if err != nil {
		t.Fatal(err)
	}
	m := list.Members[slices.IndexFunc(list.Members, func(m *pb.Member) bool { return m.ID == j.MemberID() })]
	if (m.Name != "") != started || (len(m.ClientURLs) > 0) != started {
		t.Errorf("the member is listed as %v; want started: %t", m, started)
	}
}

// patientElectionMS makes the wait for a vote outlast a test.
const patientElectionMS = 50_000

func TestJoiningMemberServesOnceItVotes(t *testing.T) {
	t.Parallel()
	j := startTrappedJoiner(t, patientElectionMS, false)
	for path, want := range map[string]string{
		"/health": `503 {"health":"false","reason":"[joining]`, "/readyz": "503",
		"/health?serializable=true": "200", "/livez": "200", "/conditions": "200",
	} {
		if got := fetch(t, j.url+path); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	if got := fetch(t, j.settings.ListenPeerURLs+"/version"); !strings.HasPrefix(got, "200") {
		t.Errorf("the peer port: %s", got)
	}
	if j.serves() {
		t.Fatal("the member serves before it votes")
	}
	j.requireListed(t, false)
	if got := fetch(t, j.cluster.configs[0].ListenPeerURLs+"/members"); !strings.Contains(got, j.url) {
		t.Errorf("a start on an empty disk would find no sign that the member has run: %s", got)
	}
	j.release()
	poll.Until(t, "service", j.serves)
	if !j.Status().Raft.Votes() {
		t.Error("the member serves before it votes")
	}
	if got := fetch(t, j.url+"/health"); !strings.HasPrefix(got, "200") {
		t.Errorf("/health of a voter: %s", got)
	}
	j.requireListed(t, true)
}

// A member that loses its disk waits for its vote again. It keeps its name if it has served, and otherwise gets none.
func TestRejoinKeepsListedState(t *testing.T) {
	t.Parallel()
	t.Run("served", func(t *testing.T) { testRejoinKeepsListedState(t, true) })
	t.Run("new", func(t *testing.T) { testRejoinKeepsListedState(t, false) })
}

func testRejoinKeepsListedState(t *testing.T, served bool) {
	t.Parallel()
	c := newCluster(t, 3, inMemory)
	c.put(trapValue)
	if !served { // as a new member leaves its entry until it votes
		if err := c.members[2].publish(within(t, poll.Limit), ""); err != nil {
			t.Fatal(err)
		}
		c.await("a failing /health, although the member votes", func() bool {
			return strings.Contains(fetch(t, c.configs[2].ListenClientURLs+"/health"), "[joining]")
		})
	}
	c.halt(2)
	released := make(chan struct{})
	release := sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	cfg := &c.configs[2]
	cfg.ListenClientURLs = freeURL(t)
	cfg.AdvertiseClientURLs = cfg.ListenClientURLs
	cfg.Seams.FS, cfg.ElectionMS = trappedDisk{disk.NewMem(), released}, patientElectionMS
	c.start(2)
	j := &trappedJoiner{Server: c.members[2], cluster: c}
	c.await("the member's new client URL", func() bool {
		return strings.Contains(fmt.Sprint(j.member.Members()), cfg.ListenClientURLs)
	})
	j.requireListed(t, served)
	release()
	poll.Until(t, "service", j.serves)
	j.requireListed(t, true)
}

func TestWaitForVoteEnds(t *testing.T) {
	t.Parallel()
	const electionMS = 500
	j := startTrappedJoiner(t, electionMS, false)
	poll.Until(t, "service", j.serves)
	if waited := time.Since(j.began); waited < 10*electionMS*time.Millisecond {
		t.Errorf("the member serves after %v", waited)
	}
	awaitLog(t, j.log, "serving clients although this member doesn't vote yet")
	j.requireListed(t, true)
	if got := fetch(t, j.url+"/health"); !strings.HasPrefix(got, "503") {
		t.Errorf("/health without a vote: %s", got)
	}
}

func TestStopEndsWaitForVote(t *testing.T) {
	t.Parallel()
	j := startTrappedJoiner(t, patientElectionMS, false)
	j.stopOnce.Do(func() { close(j.stopping) }) // as in Stop, which also waits for the disk
	if j.awaitVote(time.Now()) || j.serves() {
		t.Error("a member that stops begins to serve")
	}
}

func TestLearnerWaitsForNoVote(t *testing.T) {
	t.Parallel()
	j := startTrappedJoiner(t, patientElectionMS, true)
	poll.Until(t, "service", j.serves)
	if got := fetch(t, j.url+"/health"); !strings.HasPrefix(got, "200") {
		t.Errorf("/health of a learner: %s", got)
	}
	j.requireListed(t, true)
}
