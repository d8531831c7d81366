package coordination

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// Files in a command's working directory imitate a suspend: the lease's clock jumps, and Go's timers don't.
const (
	suspendedFile = "suspended" // has the total time in suspend
	restlessFile  = "restless"  // an hour of suspend precedes each reading, so that no renewal arrives in time
)

var restlessHours atomic.Int64

func uptimeWithSuspends() time.Duration {
	if _, err := os.Stat(restlessFile); err == nil {
		restlessHours.Add(1)
	}
	text, _ := os.ReadFile(suspendedFile)
	suspended, _ := time.ParseDuration(string(text)) // 0 without the file
	return platform.Uptime() + suspended + time.Duration(restlessHours.Load())*time.Hour
}

func (f fixture) suspend(file, total string) {
	must(0, os.WriteFile(filepath.Join(f.dir, "next"), []byte(total), 0o600))
	must(0, os.Rename(filepath.Join(f.dir, "next"), filepath.Join(f.dir, file)))
}

// heldLease returns the state of the lease of a key.
func (f fixture) heldLease(c *clientv3.Client, key string) *clientv3.LeaseTimeToLiveResponse {
	ctx := f.t.Context()
	return must(c.TimeToLive(ctx, clientv3.LeaseID(must(c.Get(ctx, key)).Kvs[0].Lease)))
}

// hasRenewed reports whether the only member has renewed a lease. The TTL would show a renewal only briefly.
func (f fixture) hasRenewed() bool {
	response := must(http.Get("http://" + f.Addr(0) + "/metrics"))
	defer response.Body.Close()
	return !strings.Contains(string(must(io.ReadAll(response.Body))), "\netcd_debugging_lease_renewed_total 0\n")
}

func TestSuspendCountsTowardTheSignals(t *testing.T) {
	f := start(t, 1)
	address, cut := f.proxy(0)
	p := f.run("lock l --ttl 1h --endpoints "+address, stubborn)
	p.prints("armed")
	cut() // the network returns later than the machine
	f.suspend(suspendedFile, "43m")
	p.prints("ignored TERM")
	f.suspend(suspendedFile, "55m")
	poll.Until(t, "the end of the command's processes", func() bool {
		return exec.Command("flock", "-n", filepath.Join(f.dir, "oracle"), "true").Run() == nil
	})
}

func TestSuspendEndsALeaderWithoutACommand(t *testing.T) {
	f := start(t, 1)
	p := f.run("elect l me --ttl 1h", "")
	p.prints("\nme\n")
	f.suspend(restlessFile, "")
	p.exits(exitLost)
}

func TestShortSuspendCausesARenewal(t *testing.T) {
	f := start(t, 1)
	p := f.run("lock l --ttl 1h --no-wait --hold-for 15m", enter+"read line")
	key, _ := p.entersAlone()
	c := f.Client()
	aged := f.heldLease(c, key).TTL - 3 // the holder reads its clock after the command's start, and must do so before the suspend
	poll.Until(t, "an older lease", func() bool { return f.heldLease(c, key).TTL <= aged })
	if f.hasRenewed() {
		t.Fatal("a renewal precedes the suspend")
	}
	f.suspend(suspendedFile, "20m")
	poll.Until(t, "a renewal", f.hasRenewed)
	p.send("\n")
	p.exits(0)
	f.run("lock l --no-wait", "true").exits(0) // the suspend has outlasted the hold
}
