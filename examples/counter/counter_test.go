package main

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// TestMain lets the test binary run as the program, so that members are real processes.
func TestMain(m *testing.M) {
	if os.Getenv("COUNTER_TEST_MEMBER") != "" {
		main()
	}
	os.Exit(m.Run())
}

// TestAcknowledgedIncrementsSurviveKill kills the leader, and then all members at once,
// while four clients increment the counter.
func TestAcknowledgedIncrementsSurviveKill(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 25)
	h := &history{values: map[uint64]bool{}}
	stop := make(chan struct{})
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() { h.incrementUntil(t, c, stop) })
	}
	stopClients := sync.OnceFunc(func() { close(stop); clients.Wait() })
	defer stopClients()

	h.await(t, 60)
	leader := c.leader()
	c.kill(leader)
	h.await(t, 60)
	c.start(leader)
	h.await(t, 60)
	c.kill(0, 1, 2)
	c.start(0, 1, 2)
	h.await(t, 60)
	stopClients()

	for i := range 3 {
		if got, most := c.get(i), uint64(len(h.values)+h.unknown); got < h.highest || got > most {
			t.Errorf("member %d has the value %d, want %d to %d", i+1, got, h.highest, most)
		}
	}
}

// TestFollowerCatchesUpBySnapshot keeps a follower down until the leader has truncated the
// entries that the follower needs.
func TestFollowerCatchesUpBySnapshot(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 10)
	leader := c.leader()
	follower := (leader + 1) % 3
	c.get(follower)
	c.kill(follower)
	var want uint64
	for range 35 {
		poll.Until(t, "an increment", func() bool {
			var status int
			want, status = c.request("POST", leader)
			return status == http.StatusOK
		})
	}
	c.start(follower)
	if got := c.get(follower); got != want {
		t.Errorf("the follower has the value %d, want %d", got, want)
	}
	poll.Until(t, "the follower's log line", func() bool { return strings.Contains(c.output[follower].String(), "snapshot installed") })

	// The installed snapshot must also work at the next start.
	c.kill(follower)
	c.start(follower)
	if got := c.get(follower); got != want {
		t.Errorf("after a restart the follower has the value %d, want %d", got, want)
	}

	c.kill(0, 1, 2)
	log, recovered, err := wal.Open(wal.Options{Dir: filepath.Join(c.dataDir(leader), "wal"), SegmentBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if recovered.Snapshot.Last.Index < 20 {
		t.Errorf("the WAL continues snapshot %v, so it was not compacted", recovered.Snapshot.Last)
	}
	if files, _ := filepath.Glob(filepath.Join(c.dataDir(leader), "snap", "*.snap")); len(files) > 2 {
		t.Errorf("old snapshots were not deleted: %v", files)
	}
	if err := c.command(leader, c.dataDir(follower)).Run(); err == nil || !strings.Contains(c.output[leader].String(), "belongs to member") {
		t.Errorf("starting with another member's directory: %v", err)
	}
}

// TestFollowerCatchesUpFromTheWAL keeps a follower down until the entries that it needs have
// left the leader's memory, but not the leader's WAL.
func TestFollowerCatchesUpFromTheWAL(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1<<30)
	follower := (c.leader() + 1) % 3
	c.get(follower)
	c.kill(follower)
	want := uint64(raft.DefaultConfig(1, 1, 1).TailEntriesMax + 100)
	var clients sync.WaitGroup
	for range 64 {
		clients.Go(func() {
			deadline := time.Now().Add(2 * time.Minute)
			for value := uint64(0); value < want && time.Now().Before(deadline); {
				value, _ = c.request("POST", (follower+2)%3)
			}
		})
	}
	clients.Wait()
	c.start(follower)
	if got := c.get(follower); got < want {
		t.Errorf("the follower has the value %d, want at least %d", got, want)
	}
}

// change repeats a request until it succeeds or is rejected.
func (c *cluster) change(i int, path string, want int) {
	c.t.Helper()
	status, unknown := 0, false
	poll.Until(c.t, path, func() bool {
		_, status = c.requestPath("POST", i, path)
		unknown = unknown || status == http.StatusGatewayTimeout
		return status == http.StatusOK || status == http.StatusBadRequest
	})
	if status != want && !unknown {
		c.t.Fatalf("%.50s: status %d, want %d", path, status, want)
	}
}

// TestReplaceTheLeader adds and promotes a member while a follower is down, and removes the leader. After a restart,
// the quorum needs the new member, whose address only the configuration has.
func TestReplaceTheLeader(t *testing.T) {
	t.Parallel()
	for _, snapshotEvery := range []int{1, 1000} {
		c := startCluster(t, snapshotEvery)
		leader := c.leader()
		stays, absent := (leader+1)%3, (leader+2)%3
		c.get(absent)
		c.kill(absent)
		c.change(stays, "/members/4/add", http.StatusBadRequest)
		c.change(stays, "/members/4/add?address=127.0.0.1:"+strings.Repeat("0", 5000)+strings.Split(c.addresses[3], ":")[1], http.StatusBadRequest)
		c.change(stays, "/members/1/add?address="+c.addresses[3], http.StatusBadRequest)
		c.change(stays, "/members/4/promote", http.StatusBadRequest)

		c.change(stays, "/members/4/add?address="+c.addresses[3], http.StatusOK)
		c.start(3)
		c.change(stays, "/members/4/promote", http.StatusOK)
		c.change(stays, "/members/"+strconv.Itoa(leader+1)+"/remove", http.StatusOK)
		c.kill(0, 1, 2, 3)
		c.start(stays, 3)
		c.change(3, "/counter", http.StatusOK)

		// The new member has the longer log, so the absent member must elect a leader that it doesn't know.
		c.kill(stays, 3)
		c.start(absent, 3)
		if c.get(absent) == 0 {
			t.Error("the increment is lost")
		}
		c.kill(absent, 3)
	}
}

// history records the responses to increments. A lost increment shows as a value that is
// returned again, and a stale read as a value below an earlier response.
type history struct {
	mu      sync.Mutex
	values  map[uint64]bool
	highest uint64
	unknown int // increments that may have been applied without a response
}

func (h *history) incrementUntil(t *testing.T, c *cluster, stop <-chan struct{}) {
	for i := 0; ; i++ {
		select {
		case <-stop:
			return
		default:
		}
		method := [...]string{"POST", "GET"}[i%2]
		h.mu.Lock()
		before := h.highest
		h.mu.Unlock()
		value, status := c.request(method, i%3)
		h.mu.Lock()
		switch {
		case status == http.StatusOK && value < before:
			t.Errorf("%s returned %d after %d was acknowledged", method, value, before)
		case method == "GET":
		case status == http.StatusOK && h.values[value]:
			t.Errorf("two increments returned %d", value)
		case status == http.StatusOK:
			h.values[value], h.highest = true, max(h.highest, value)
		case status != http.StatusServiceUnavailable && status != refused:
			h.unknown++
		}
		h.mu.Unlock()
		if status != http.StatusOK {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// await waits for n more acknowledged increments.
func (h *history) await(t *testing.T, n int) {
	t.Helper()
	count := func() int {
		h.mu.Lock()
		defer h.mu.Unlock()
		return len(h.values)
	}
	want := count() + n
	poll.Until(t, "more increments", func() bool { return count() >= want || t.Failed() })
}

type cluster struct {
	t             *testing.T
	dir           string
	snapshotEvery int
	addresses     []string
	running       [4]*exec.Cmd
	output        [4]proc.Output
}

func startCluster(t *testing.T, snapshotEvery int) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), snapshotEvery: snapshotEvery}
	for range c.running {
		c.addresses = append(c.addresses, proc.UnusedAddress(t))
	}
	t.Cleanup(func() {
		c.kill(0, 1, 2, 3)
		for i := range c.output {
			if out := c.output[i].String(); t.Failed() || strings.Contains(out, "panic") || strings.Contains(out, "DATA RACE") {
				t.Errorf("output of member %d:\n%s", i+1, out)
			}
		}
	})
	c.start(0, 1, 2)
	return c
}

func (c *cluster) dataDir(i int) string { return filepath.Join(c.dir, strconv.Itoa(i+1)) }

func (c *cluster) command(i int, dir string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], "-id", strconv.Itoa(i+1), "-dir", dir,
		"-members", strings.Join(c.addresses[:max(3, i+1)], ","), "-join="+strconv.FormatBool(i >= 3), "-snapshot-every", strconv.Itoa(c.snapshotEvery))
	cmd.Env = append(os.Environ(), "COUNTER_TEST_MEMBER=1")
	cmd.Stdout, cmd.Stderr = &c.output[i], &c.output[i]
	cmd.SysProcAttr = platform.ChildAttributes(syscall.SIGKILL)
	return cmd
}

func (c *cluster) start(members ...int) {
	for _, i := range members {
		cmd := c.command(i, c.dataDir(i))
		if err := cmd.Start(); err != nil {
			c.t.Fatal(err)
		}
		c.running[i] = cmd
	}
}

// kill sends SIGKILL to all the given members before it waits for any of them.
func (c *cluster) kill(members ...int) {
	for _, i := range members {
		if cmd := c.running[i]; cmd != nil {
			c.running[i] = nil
			_ = cmd.Process.Kill()
			defer cmd.Wait()
		}
	}
}

var client = &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

// Statuses of requests that got no HTTP response.
const (
	refused = -1 // never reached the member
	broken  = -2
)

func (c *cluster) request(method string, i int) (value uint64, status int) {
	return c.requestPath(method, i, "/counter")
}

func (c *cluster) requestPath(method string, i int, path string) (value uint64, status int) {
	request, err := http.NewRequest(method, "http://"+c.addresses[i]+path, nil)
	if err != nil {
		panic(err)
	}
	response, err := client.Do(request)
	if platform.Is(err, syscall.ECONNREFUSED) {
		return 0, refused
	} else if err != nil {
		return 0, broken
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if value, err = strconv.ParseUint(strings.TrimSpace(string(body)), 10, 64); err != nil && response.StatusCode == http.StatusOK {
		return 0, broken
	}
	return value, response.StatusCode
}

func (c *cluster) get(i int) (value uint64) {
	c.t.Helper()
	poll.Until(c.t, "a read", func() bool {
		var status int
		value, status = c.request("GET", i)
		return status == http.StatusOK
	})
	return value
}

// leader returns the member that logged "became leader" with the highest term.
func (c *cluster) leader() (leader int) {
	c.t.Helper()
	highest := 0
	poll.Until(c.t, "a leader", func() bool {
		for i := range c.output {
			for line := range strings.Lines(c.output[i].String()) {
				_, text, _ := strings.Cut(line, "term=")
				if term, _ := strconv.Atoi(strings.TrimSpace(text)); strings.Contains(line, "became leader") && term > highest {
					leader, highest = i, term
				}
			}
		}
		return highest > 0
	})
	return leader
}
