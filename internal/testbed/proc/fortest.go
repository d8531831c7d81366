package proc

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"
)

// T is the subset of *testing.T that this file uses. Importing package testing would make it a part of the holdfast
// command, which runs torture on this package.
type T interface {
	Helper()
	Context() context.Context
	TempDir() string
	Cleanup(func())
	Failed() bool
	Log(...any)
	Error(...any)
	Fatal(...any)
	Skip(...any)
}

// startTimeout only turns a hang into a failure, so it is long enough for a busy machine.
const startTimeout = 2 * time.Minute

// NewForTest prepares a cluster as New does, in a temporary folder. When the test ends it kills the members
// and, if the test failed, prints the ends of their logs.
func NewForTest(t T, o Options) *Cluster {
	t.Helper()
	o.Dir = t.TempDir()
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.LogTails(12))
		}
		if err := c.KillAll(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// StartForTest is NewForTest, and returns when all members serve.
func StartForTest(t T, o Options) *Cluster {
	t.Helper()
	c := NewForTest(t, o)
	c.StartAllForTest(t)
	return c
}

// StartAllForTest starts the members that are down and returns when all members serve.
func (c *Cluster) StartAllForTest(t T) {
	t.Helper()
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	if err := c.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
}

// RunTests is the TestMain of a suite whose tests share one build of the server. It parses the flags, sets *binary to
// the result of ServerUnderTest, runs the tests, and exits. If prepare isn't nil, it is called before the tests, with a
// directory that is removed after them.
func RunTests(m interface{ Run() int }, binary *string, prepare func(dir string) error) {
	code, err := runTests(m.Run, binary, prepare)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

func runTests(run func() int, binary *string, prepare func(dir string) error) (code int, err error) {
	flag.Parse()
	dir, err := os.MkdirTemp("", "holdfast-tests-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	if *binary, err = ServerUnderTest(context.Background(), dir); err != nil {
		return 1, err
	}
	if prepare != nil {
		if err := prepare(dir); err != nil {
			return 1, err
		}
	}
	return run(), nil
}

// WaitInParallel runs more tests at the same time than there are cores, unless -parallel is given: tests of processes
// spend most of their time waiting for leases, elections and disks. TestMain calls it before it runs the tests.
func WaitInParallel() error {
	flag.Parse()
	chosen := false
	flag.Visit(func(f *flag.Flag) { chosen = chosen || f.Name == "test.parallel" })
	if chosen {
		return nil
	}
	return flag.Set("test.parallel", "6")
}

// UnusedAddress returns a loopback host:port that belongs to this process and has no listener.
func UnusedAddress(t T) string {
	t.Helper()
	port, err := FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("127.0.0.1:", port)
}

// StartDebianEtcd starts one member of Debian 12's etcd 3.4, and returns its endpoint. Where that package isn't
// available, StartDebianEtcd skips the test.
func StartDebianEtcd(t T) string {
	t.Helper()
	binary, err := Etcd(t.Context(), "3.4", "etcd")
	if errors.Is(err, ErrNoPackage) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return StartForTest(t, Options{Binary: binary, Members: 1}).Endpoints()[0]
}

// UnusedPorts returns the first of count consecutive loopback ports that belong to this process and have no listener.
func UnusedPorts(t T, count int) int {
	t.Helper()
	for first, found := 0, 0; ; {
		port, err := FreePort()
		if err != nil {
			t.Fatal(err)
		}
		if port != first+found {
			first, found = port, 0
		}
		if found++; found == count {
			return first
		}
	}
}
