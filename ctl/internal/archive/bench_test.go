package archive

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/vfs"
)

// Each benchmark fails if it misses its limit. Run them with -benchtime 1x.

func randomPut(i, valueBytes int) *mvcc.PutRequest {
	value := make([]byte, valueBytes)
	rand.Read(value)
	return &mvcc.PutRequest{Key: fmt.Appendf(nil, "/service/config/%08d", i*7919%100_000), Value: value}
}

func processCPU() time.Duration { return must(proc.UsageOf(os.Getpid())).CPU }

// BenchmarkDay records a day of one put a second on a virtual clock, and replays it. One put in each entry and in each
// batch is the most expensive case for both size and replay.
func BenchmarkDay(b *testing.B) {
	const puts, replays = 24 * 60 * 60, 10
	g := startRig(b)
	g.recorder.BaseEvery = 48 * time.Hour
	for i := range puts {
		g.wait(time.Second - 2*pollEvery)
		g.sync()
		g.commit(g.command(randomPut(i, 100)))
		g.sync()
	}
	_, bytes := g.open().Spans()[0].Size()
	began := processCPU()
	for range replays {
		if r := must(g.open().Restore(Target{})); r.Revision != puts+1 {
			b.Fatal(r.Point)
		}
	}
	size, rate := float64(bytes)/(1<<20), puts*replays/(processCPU()-began).Seconds()
	b.ReportMetric(size, "MiB/day")
	b.ReportMetric(rate, "changes/CPU-s")
	if size >= 20 || rate < 100_000 {
		b.Errorf("%.1f MiB and %.0f changes per second; want under 20 MiB and at least 100,000", size, rate)
	}
}

// processes is a cluster of real members, with a client.
type processes struct {
	*testing.B
	*proc.Cluster
	binary string
	client *clientv3.Client
}

func startProcesses(b *testing.B, members int) *processes {
	p := &processes{B: b, binary: must(proc.ServerUnderTest(b.Context(), b.TempDir()))}
	p.Cluster = proc.StartForTest(b, proc.Options{Binary: p.binary, Members: members, Dir: b.TempDir()})
	p.client = must(clientv3.New(clientv3.Config{Endpoints: p.Endpoints()}))
	b.Cleanup(func() { p.client.Close() })
	return p
}

func (p *processes) follow(dir string) *proc.Process {
	cmd := exec.Command(p.binary, "backup", "--follow", dir, "--endpoints", p.Endpoints()[0])
	cmd.SysProcAttr = platform.ChildAttributes(syscall.SIGKILL)
	must(0, cmd.Start())
	follower := proc.Watch(cmd)
	p.Cleanup(func() { follower.WaitOrKill(time.Now()) })
	p.awaitArchived(dir)
	return follower
}

func (p *processes) awaitArchived(dir string) {
	revision := must(p.client.Put(p.Context(), "last", "")).Header.Revision
	poll.Until(p, "the follower has caught up", func() bool {
		a, err := Open(vfs.OS(), dir)
		return err == nil && a.RevisionMax() >= revision
	})
}

func (p *processes) load(clients, puts, valueBytes int) {
	var work sync.WaitGroup
	for client := range clients {
		work.Go(func() {
			for i := client; i < puts; i += clients {
				put := randomPut(i%1000, valueBytes)
				must(p.client.Put(p.Context(), string(put.Key), string(put.Value)))
			}
		})
	}
	work.Wait()
}

func (p *processes) compact() {
	must(p.client.Compact(p.Context(), must(p.client.Get(p.Context(), "last")).Header.Revision, clientv3.WithCompactPhysical()))
}

// BenchmarkMembersCPU alternates loads with and without a follower, and compares the CPU time of three members.
func BenchmarkMembersCPU(b *testing.B) {
	for _, load := range []struct{ clients, puts int }{{1, 1500}, {64, 20_000}} {
		b.Run(fmt.Sprint("clients=", load.clients), func(b *testing.B) {
			const pairs = 10
			p := startProcesses(b, 3)
			p.load(load.clients, load.puts, 100)
			measure := func(finish func()) time.Duration {
				began := must(p.CPU())
				p.load(load.clients, load.puts, 100)
				finish()
				defer p.compact()
				return must(p.CPU()) - began
			}
			var alone, followed time.Duration
			for range pairs {
				alone += measure(func() {})
				dir := b.TempDir()
				follower := p.follow(dir)
				followed += measure(func() { p.awaitArchived(dir) })
				follower.WaitOrKill(time.Now())
			}
			b.ReportMetric(float64(alone.Microseconds())/float64(pairs*load.puts), "µs/put-alone")
			b.ReportMetric(float64(followed.Microseconds())/float64(pairs*load.puts), "µs/put-followed")
			if followed > alone*11/10 {
				b.Errorf("%v with a follower and %v without; want at most 10 %% more", followed, alone)
			}
		})
	}
}

// BenchmarkFollowerMemory compares the follower's peak resident memory after 128 MiB and after 512 MiB of puts.
func BenchmarkFollowerMemory(b *testing.B) {
	p, dir := startProcesses(b, 1), b.TempDir()
	follower := p.follow(dir)
	peakAfter := func(mebibytes int) float64 {
		for range mebibytes / 16 {
			p.load(16, 1024, 16<<10)
			p.compact()
			p.awaitArchived(dir)
		}
		return float64(must(proc.UsageOf(follower.Cmd.Process.Pid)).RSSPeak) / (1 << 20)
	}
	early, late := peakAfter(128), peakAfter(384)
	b.ReportMetric(early, "MiB-early")
	b.ReportMetric(late, "MiB-late")
	if late > 1.3*early {
		b.Errorf("the peak grew from %.0f to %.0f MiB", early, late)
	}
}
