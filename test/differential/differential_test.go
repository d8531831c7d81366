package differential

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var (
	steps     = flag.Int("steps", 500, "steps of each random run")
	seeds     = flag.Int("seeds", 1, "how many random runs of each kind, each with its own seed and fresh servers")
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	requests  = flag.Int("requests", 0, "begin runs until this many requests were sent, then print the coverage; 0: as many runs as -seeds says")
	least     = flag.Int("least", 100, "with -requests: how often each RPC, field and error must have occurred")
	duration  = flag.Duration("duration", 0, "begin no run after this time; 0: no limit")
	overTLS   = flag.Bool("tls", false, "connect to both servers over TLS")
	goClient  = flag.String("client", "", "send the gRPC calls through etcd's Go client 3.5 or 3.6; not with -tls")
)

var etcdBinary, holdfastBinary string

// authority issues the servers' certificates. It is nil without -tls.
var authority *testca.CA

// unusedPort belongs to this process, and has no listener.
var unusedPort int

func TestMain(m *testing.M) {
	proc.RunTests(m, &holdfastBinary, prepareSuite)
}

func prepareSuite(string) (err error) {
	if unusedPort, err = proc.FreePort(); err != nil {
		return err
	}
	if *overTLS {
		if authority, err = testca.New(); err != nil {
			return err
		}
	}
	etcdBinary, err = proc.Peer(context.Background(), "etcd")
	return err
}

// stepSource draws steps and is told etcd's answers.
type stepSource interface {
	Next() Step
	Done(Step, outcome)
}

// sources are the kinds of run. A run begins with the steps of the source's Prepare, if it has one.
var sources = []struct {
	name string
	make func(seed uint64) stepSource
}{
	{"keys", func(seed uint64) stepSource { return NewGenerator(seed) }},
	{"auth", func(seed uint64) stepSource { return NewAuthGenerator(seed) }},
	{"queues", func(seed uint64) stepSource { return NewQueueGenerator(seed) }},
	{"admin", func(seed uint64) stepSource { return NewAdminGenerator(seed, unusedPort) }},
}

// TestRandomStepsAgree sends random steps to both servers and fails at the first difference. With -requests it also
// checks that every RPC, field and error occurred often enough.
func TestRandomStepsAgree(t *testing.T) {
	coverage := NewCoverage()
	began := time.Now()
	for i := range *seeds {
		if *duration > 0 && time.Since(began) > *duration || *requests > 0 && sentEnough(coverage) {
			t.Logf("%d of %d runs in %v", i, *seeds, time.Since(began))
			break
		}
		for _, s := range sources {
			seed := *firstSeed + uint64(i)
			t.Run(fmt.Sprintf("%s/%d", s.name, seed), func(t *testing.T) { run(t, s.make(seed), coverage) })
		}
	}
	if *requests > 0 {
		coverage.Print(os.Stdout)
		for _, short := range coverage.Missing(*least, expected) {
			t.Errorf("too few of %s", short)
		}
	}
}

// sentEnough reports whether a run with -requests may end. Some ranges of seeds need more requests for the rarest RPC, so
// the run continues for that RPC, up to half as many requests again.
func sentEnough(c *Coverage) bool {
	return c.Requests >= *requests && len(c.Missing(*least, expected)) == 0 || c.Requests >= *requests*3/2
}

// run sends the steps of one source to fresh servers.
func run(t *testing.T, g stepSource, coverage *Coverage) {
	p := startPair(t)
	p.coverage = coverage
	var done []Step
	if prepared, ok := g.(interface{ Prepare() []Step }); ok {
		done = prepared.Prepare()
		if d := p.Replay(t.Context(), done); d != nil {
			t.Fatal(d)
		}
	}
	refused := 0
	for range *steps {
		s := g.Next()
		done = append(done, s)
		o, d := p.Do(t.Context(), s)
		if d != nil {
			p.Stop()
			report(t, done, d)
		}
		if o.err != nil {
			refused++
		}
		g.Done(s, o)
		for _, s := range p.CloseCompacted() {
			done = append(done, s)
			if _, d := p.Do(t.Context(), s); d != nil {
				t.Fatal(d)
			}
		}
	}
	t.Logf("%d steps, %d refused, revision %d", len(done), refused, p.revision)
	if refused < *steps/20 || refused > *steps*9/10 {
		t.Errorf("%d of %d steps were refused: the generator should draw a mixture", refused, *steps)
	}
}

// report shrinks the run and prints it.
func report(t *testing.T, done []Step, d *Difference) {
	t.Helper()
	t.Logf("step %d:\n%s", len(done), d)
	small, last := Shrink(done, d, shrinkTime, func(steps []Step) *Difference {
		p := startPair(t)
		defer p.Stop()
		return p.Replay(t.Context(), steps)
	})
	lines := make([]string, len(small))
	for i, s := range small {
		lines[i] = fmt.Sprintf("%3d %s", i+1, s)
	}
	t.Fatalf("the shortest run found, of %d steps:\n%s\n%s", len(small), strings.Join(lines, "\n"), last)
}

const shrinkTime = 45 * time.Second

func startPair(t *testing.T) *Pair {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	p, err := Start(ctx, etcdBinary, holdfastBinary, t.TempDir(), authority)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Stop)
	if *goClient != "" {
		program, err := proc.ClientRelay(t.Context(), *goClient)
		if err == nil {
			err = p.Relay(program)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return p
}
