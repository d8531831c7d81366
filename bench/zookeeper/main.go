// Command zookeeper compares ZooKeeper, etcd and Holdfast. It runs three members of each on loopback with fsync on, and
// sends create, set and get requests to the leader from 1, 100 and 1000 clients.
//
// ZooKeeper comes from Maven Central (bench/zookeeper/pom.xml) and runs with the settings from its manual. The ZooKeeper
// client here batches its writes, as the load generator for the other two does, so that neither takes CPU from the
// servers. Keys have 32 bytes and values 256. A create is a transaction in etcd's API. ZooKeeper's get may be stale, so it
// is compared with a serializable range; linearizable ranges have separate rows.
//
//	go run ./bench/zookeeper     needs Java and Maven; prints a Markdown table
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func main() {
	rounds := flag.Int("rounds", 3, "rounds; medians are printed")
	slice := flag.Duration("for", 3*time.Second, "duration of each case in a round")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	runtime.GOMAXPROCS(max(1, runtime.NumCPU()/4)) // the servers need them
	if err := run(ctx, *rounds, *slice); err != nil {
		fmt.Fprintln(os.Stderr, "zookeeper:", err)
		os.Exit(1)
	}
}

const (
	members     = 3
	connections = 10
)

var keys = load.Keys{Count: 10_000, ValueBytes: 256}

// server is one of the three compared systems, with a Sender to its leader for each kind of request.
type server struct {
	name    string
	senders map[string]load.Sender
	cpu     func() (time.Duration, error)
	close   func() error
}

func run(ctx context.Context, rounds int, slice time.Duration) error {
	root, err := checkout.Root()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "holdfast-zookeeper-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var servers []*server
	defer func() {
		for _, s := range servers {
			_ = s.close() // nothing is lost with them
		}
	}()
	for _, start := range []func(context.Context, string, string) (*server, error){startZooKeeper, startEtcd, startHoldfast} {
		s, err := start(ctx, root, dir)
		if err != nil {
			return err
		}
		servers = append(servers, s)
	}
	for _, s := range servers {
		if err := s.warmUp(ctx); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	var results results
	for round := range rounds {
		order := slices.Clone(servers)
		if round%2 == 1 {
			slices.Reverse(order)
		}
		for _, c := range cases {
			for _, s := range order {
				if err := results.measure(ctx, s, c, slice); err != nil {
					return fmt.Errorf("%s, %s: %w", s.name, c.operation, err)
				}
			}
		}
	}
	fmt.Print(results.table(dir))
	return nil
}

func startZooKeeper(ctx context.Context, root, dir string) (*server, error) {
	classPath, err := download(ctx, root)
	if err != nil {
		return nil, err
	}
	e, err := startEnsemble(ctx, classPath, dir, members)
	if err != nil {
		return nil, err
	}
	s := &server{name: "ZooKeeper", cpu: e.cpu, close: e.close}
	leader, err := e.leader(ctx)
	if err != nil {
		return nil, errors.Join(err, e.close())
	}
	var clients []*client
	for range connections {
		c, err := open(leader)
		if err != nil {
			return nil, errors.Join(err, e.close())
		}
		clients = append(clients, c)
	}
	n := newNodes(keys)
	s.senders = map[string]load.Sender{"create": &sessions{clients, n.create}, "set": &sessions{clients, n.set}, "get, possibly stale": &sessions{clients, n.get}}
	if err := fill(ctx, s.senders["create"]); err != nil {
		return nil, errors.Join(err, e.close())
	}
	return s, nil
}

func startEtcd(ctx context.Context, _, dir string) (*server, error) {
	binary, err := proc.Peer(ctx, "etcd")
	if err != nil {
		return nil, err
	}
	return startMembers(ctx, "etcd", binary, dir)
}

func startHoldfast(ctx context.Context, _, dir string) (*server, error) {
	binary, err := proc.Optimized(ctx, dir)
	if err != nil {
		return nil, err
	}
	return startMembers(ctx, "Holdfast", binary, dir)
}

func startMembers(ctx context.Context, name, binary, dir string) (*server, error) {
	home := filepath.Join(dir, name+"-members")
	if err := os.Mkdir(home, 0o700); err != nil {
		return nil, err
	}
	c, err := local.Start(ctx, proc.Options{Binary: binary, Members: members, Dir: home}, keys, connections)
	if err != nil {
		return nil, err
	}
	s := &server{name: name, cpu: c.CPU, close: c.Close}
	s.senders = map[string]load.Sender{
		"create": c.Calls(c.Keys.Create(0)), "set": c.Calls(c.Keys.Put()),
		"get, possibly stale": c.Calls(c.Keys.Get(true)), "get, linearizable": c.Calls(c.Keys.Get(false)),
	}
	if err := fill(ctx, s.senders["create"]); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return s, nil
}

// warmUp runs a load so that Java compiles its hot code, and gives the other systems the same load.
func (s *server) warmUp(ctx context.Context) error {
	for _, sender := range s.senders {
		r := load.Run{Sender: sender, Clients: 100, For: 3 * time.Second, Patience: time.Minute}
		if _, err := r.Do(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// fill creates the keys that the other requests need.
func fill(ctx context.Context, create load.Sender) error {
	r := load.Run{Sender: create, Clients: 100, Requests: int64(keys.Count), For: time.Hour, Patience: time.Minute}
	o, err := r.Do(ctx)
	if err == nil && o.Failed > 0 {
		err = fmt.Errorf("cannot create the keys: %v", o.Errors)
	}
	return err
}
