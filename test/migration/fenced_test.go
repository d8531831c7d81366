package migration

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestFencedThereAndBack follows the manual's procedure in both directions, under clients that never restart. It doesn't
// run in parallel, because a starved switch outlasts the leases.
func TestFencedThereAndBack(t *testing.T) {
	for _, version := range versions() {
		t.Run(version, func(t *testing.T) {
			s := startSite(t, version, *members)
			s.fill(*megabytes)
			clients := s.startClients()
			for _, move := range []func(*liveClients, time.Duration){s.moveToHoldfast, s.moveToEtcd} {
				move(clients, *linger)
				reads, writes := clients.pauses()
				t.Logf("%s: reads paused for %v, and writes for %v", s.serving.name, reads, writes)
				if names := clients.quitters(); len(names) > 0 {
					t.Fatalf("%s: holders gave up: %v\n%s", s.serving.name, names, &clients.lockOutput)
				}
			}
			clients.expectNothingLost()
			s.exits(1, "permission denied", "get", "fill/000000", "--user=app:"+password("app"))
			if got := must(s.client("root").Get(patient(t), "fill/", clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count; got != int64(*megabytes*keysPerMegabyte) {
				t.Errorf("%d of the %d initial keys remain", got, *megabytes*keysPerMegabyte)
			}
		})
	}
}

const keysPerMegabyte = 100

func (s *site) fill(megabytes int) {
	client := s.client("root")
	defer client.Close()
	for i := range megabytes {
		var puts []clientv3.Op
		for k := range keysPerMegabyte {
			value := make([]byte, 1e6/keysPerMegabyte)
			must(rand.Read(value))(s.t)
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("fill/%06d", i*keysPerMegabyte+k), string(value)))
		}
		must(client.Txn(patient(s.t)).Then(puts...).Commit())(s.t)
	}
}

func (s *site) moveToHoldfast(clients *liveClients, wait time.Duration) {
	rehearsal := filepath.Join(s.t.TempDir(), "rehearsal.db")
	s.exits(0, "", "export", rehearsal)
	s.onEveryMachine("holdfast", holdfast, "migrate", "check", rehearsal)
	s.moveFenced(clients, wait, func(file string) installation { return s.imported("holdfast", file) })
}

func (s *site) moveToEtcd(clients *liveClients, wait time.Duration) {
	s.moveFenced(clients, wait, func(file string) installation { return s.restoredByEtcd("etcd-again", file) })
}

// moveFenced waits like a slow operator between the creation of the data directories and the switch.
func (s *site) moveFenced(clients *liveClients, wait time.Duration, create func(snapshot string) installation) {
	dir := s.t.TempDir()
	s.exits(0, "holdfast migrate confirm", "migrate", "prepare", dir)
	before := clients.reads.count()
	next := create(snapshotIn(dir))
	time.Sleep(wait)
	poll.Until(s.t, "a read behind the fence", func() bool { return clients.reads.count() > before+1 })
	leader, _ := s.confirm(dir)
	s.switchTo(next)
	s.exits(0, "has finished", "migrate", "finish", dir, leader)
}

// moveStopped follows the manual's procedure without a fence.
func (s *site) moveStopped(*liveClients, time.Duration) {
	client := s.client("root")
	var leader *proc.Member
	for _, m := range s.Members {
		if status := must(client.Status(patient(s.t), m.ClientURL))(s.t); status.Leader == status.Header.MemberId {
			leader = m
		}
	}
	if leader == nil {
		s.t.Fatal("no member is the leader")
	}
	check(s.t, client.Close())
	var followers sync.WaitGroup
	for _, m := range s.Members {
		if m != leader {
			followers.Go(func() {
				if err := m.Stop(poll.Limit); err != nil {
					s.t.Error(err)
				}
			})
		}
	}
	followers.Wait()
	check(s.t, leader.Stop(poll.Limit))
	s.switchTo(s.imported("holdfast", filepath.Join(leader.Dir, s.serving.name, "member", "snap", "db"), "--skip-hash-check"))
	check(s.t, s.WaitReady(patient(s.t)))
}

// TestPauses prints the figure "migration" of bench/figures.
func TestPauses(t *testing.T) {
	if !*pauses {
		t.Skip("a measurement; run it with -pauses")
	}
	for _, run := range []struct {
		name   string
		fenced bool
		wait   time.Duration
	}{{"stopped", false, 0}, {"fenced", true, 0}, {"fenced", true, *linger}} {
		t.Run(run.name, func(t *testing.T) {
			s := startSite(t, "3.7", *members)
			s.fill(*megabytes)
			clients := s.startClients()
			moves := []func(*liveClients, time.Duration){s.moveStopped}
			if run.fenced {
				moves = []func(*liveClients, time.Duration){s.moveToHoldfast, s.moveToEtcd}
			}
			for i, move := range moves {
				move(clients, run.wait)
				reads, writes := clients.pauses()
				fmt.Printf("pause: %s to %s, wait %.0f s: reads %.3f s, writes %.3f s, %d of 2 holders gave up\n",
					run.name, []string{"Holdfast", "etcd"}[i], run.wait.Seconds(), reads.Seconds(), writes.Seconds(), len(clients.quitters()))
			}
			if run.fenced { // a watch that etcd's stop cancels must be reopened
				clients.expectNothingLost()
			}
		})
	}
	fmt.Printf("setup: %d members, %d MB, TTL %d s\n", *members, *megabytes, *ttl)
}
