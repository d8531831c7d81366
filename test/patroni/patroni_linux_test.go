package patroni

import (
	"context"
	"flag"
	"log"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var (
	enabled  = flag.Bool("patroni", false, "run the tests, which download Patroni and take minutes")
	showLogs = flag.Bool("logs", false, "print Patroni's logs even if a test passes")
)

// These durations are inputs of the tests. Both exceed Patroni's ttl.
const (
	operatorsWait = time.Minute      // behind the fence, before the switch
	slowSwitch    = 45 * time.Second // without any member
)

type setup struct {
	name     string
	install  func(*testing.T) string
	etcd     string // the version
	auth     bool
	settings string // added to Patroni's section etcd3
}

var (
	current = setup{name: "current", install: fromPyPI, etcd: "3.7", auth: true}
	debian  = setup{name: "debian", install: fromDebian, etcd: "3.4"}
	// This Patroni doesn't log in before it lists the members. With use_proxies, it never lists them.
	debianWithPassword = setup{name: "debian-password", install: fromDebian, etcd: "3.4", auth: true, settings: ", use_proxies: true"}
)

func TestMain(m *testing.M) {
	if err := proc.WaitInParallel(); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// run starts a database on etcd for each setup, and calls scenario.
func run(t *testing.T, setups []setup, scenario func(*testing.T, *store, *database)) {
	if !*enabled {
		t.Skip("make patroni runs this test")
	}
	t.Parallel()
	holdfast := must(proc.ServerUnderTest(t.Context(), t.TempDir()))(t)
	for _, c := range setups {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			h := newHome(t, c.install(t))
			s := startStore(t, holdfast, c.etcd, c.auth)
			d := startDatabase(t, h, s, s.settings()+c.settings)
			d.verify("on etcd")
			scenario(t, s, d)
		})
	}
}

func TestThereAndBack(t *testing.T) {
	run(t, []setup{current, debian, debianWithPassword}, func(t *testing.T, s *store, d *database) {
		there := s.prepareMigration()
		time.Sleep(operatorsWait)
		d.checkUndisturbed("behind etcd's fence")
		there.finish(0)
		d.verify("after the migration")

		s.age()
		leader := s.leader()
		check(t, leader.Kill())
		d.verify("without Holdfast's leader")
		check(t, leader.Restart(patient(t)))

		d.failOver()
		d.verify("after a failover on Holdfast")

		back := s.prepareReturn()
		time.Sleep(operatorsWait)
		d.checkUndisturbed("behind Holdfast's fence")
		back.finish(0)
		d.verify("after the return to etcd")

		d.switchOver()
		d.verify("after a switchover on etcd")
	})
}

// TestSlowSwitch tries the two precautions of docs/patroni.md.
func TestSlowSwitch(t *testing.T) {
	run(t, []setup{current, debianWithPassword}, func(t *testing.T, s *store, d *database) {
		d.primary.patronictl("edit-config", "--force", "--set", "failsafe_mode=true")
		d.verify("with failsafe_mode")
		s.prepareMigration().finish(slowSwitch)
		d.verify("after a slow migration with failsafe_mode")

		d.configure(`{"failsafe_mode": false}`)
		d.primary.patronictl("pause", "--wait")
		s.prepareReturn().finish(slowSwitch)
		d.checkUndisturbed("during the pause")
		d.primary.patronictl("resume", "--wait")
		d.verify("after a slow return during a pause")
	})
}

// eventually repeats condition until it returns nil. Patroni acts every 10 seconds, and some steps take several rounds.
func eventually(t *testing.T, condition func() error) {
	t.Helper()
	poll.Within(t, 4*poll.Limit, func() error {
		err := condition()
		if err != nil {
			time.Sleep(time.Second) // each attempt costs a login, or a process of PostgreSQL
		}
		return err
	})
}

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	t.Cleanup(cancel)
	return ctx
}

// must returns a function that fails the test on err, and otherwise returns v.
func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return v
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
