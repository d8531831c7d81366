// Command program is written against the packages of the last release, as a program of somebody else's would be.
// It must compile and run with this build, so adapt it only together with an upgrade step.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/options"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

func main() {
	log.SetFlags(0)
	dir, err := os.MkdirTemp("", "program-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	for _, part := range []struct {
		name string
		run  func(dir string) error
	}{
		{"server", runServer}, {"options", readOptions}, {"raft", replicate}, {"transport", encode}, {"mvcc", store},
		{"wal and snapshot", describeFiles}, {"linearizability", judge}, {"sim", simulate},
	} {
		if err := part.run(dir); err != nil {
			log.Printf("%s: %v", part.name, err)
			os.RemoveAll(dir)
			os.Exit(1)
		}
		fmt.Println(part.name, "works")
	}
}

// runServer embeds a member and speaks to it.
func runServer(dir string) error {
	c := server.DefaultConfig()
	c.Name, c.DataDir = "embedded", filepath.Join(dir, "data")
	c.ListenClientURLs, c.ListenPeerURLs = os.Args[1], os.Args[2] // addresses that are free
	c.AdvertiseClientURLs, c.InitialAdvertisePeerURLs = c.ListenClientURLs, c.ListenPeerURLs
	c.InitialCluster = c.Name + "=" + c.ListenPeerURLs
	c.Sync = wal.Policy{Mode: wal.SyncGroup}
	c.Logger = slog.New(slog.DiscardHandler)
	s, err := server.Start(c)
	if err != nil {
		return err
	}
	select {
	case <-s.Ready():
	case <-s.Stopped():
		return fmt.Errorf("stopped: %w", s.Err())
	case <-time.After(30 * time.Second):
		return fmt.Errorf("not ready")
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{s.ClientAddrs()[0].String()}, DialTimeout: 10 * time.Second})
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := client.Put(context.Background(), "a", "1"); err != nil {
		return err
	}
	r, err := client.Get(context.Background(), "a")
	if err != nil || len(r.Kvs) != 1 || r.Header.MemberId != s.MemberID() || s.Status().Raft.Role != raft.Leader {
		return fmt.Errorf("%v, %v", r, err)
	}
	return s.Stop()
}

// readOptions reads flags as the command does.
func readOptions(string) error {
	set := options.New()
	if err := set.Parse([]string{"--name=n1", "--max-txn-ops", "7"}, []string{"ETCD_QUOTA_BACKEND_BYTES=1000000"}); err != nil {
		return err
	}
	if c := set.Config; c.Name != "n1" || c.MaxTxnOps != 7 || c.QuotaBytes != 1_000_000 {
		return fmt.Errorf("%+v", c)
	}
	return nil
}

// replicate drives a cluster of one until it has committed an entry.
func replicate(string) error {
	members := raft.Configuration{Members: []raft.Member{{ID: 1, Incarnation: 1, Voter: true}}}
	node, err := raft.New(raft.Config{
		ID: 1, Incarnation: 1, Boot: 1, ElectionTicks: 10, HeartbeatTicks: 1, Rand: rand.New(rand.NewPCG(1, 2)),
		MessageEntriesMax: 10, MessageBytesMax: 1 << 20, InflightMessagesMax: 10, InflightBytesMax: 1 << 20,
		UncommittedBytesMax: 1 << 20, TailBytesMax: 1 << 20, TailEntriesMax: 100,
	}, raft.DiskState{Snapshot: raft.SnapshotMeta{Config: raft.ConfigAt{Config: members}}, First: 1})
	if err != nil {
		return err
	}
	proposed := false
	for range 100 {
		node.Tick()
		if node.Role() == raft.Leader && !proposed {
			if _, err := node.Propose([][]byte{[]byte("hello")}); err != nil {
				return err
			}
			proposed = true
		}
		for node.HasReady(raft.Credit{Persist: true, ApplyBytes: 1 << 20}) {
			out := node.Output(raft.Credit{Persist: true, ApplyBytes: 1 << 20})
			if out.Persist != nil {
				node.Persisted(out.Persist.Write)
			}
			for _, e := range out.Apply {
				node.Applied(e.Index)
				if e.Type == raft.EntryCommand && string(e.Data) == "hello" {
					return raft.CheckState(node)
				}
			}
		}
	}
	return fmt.Errorf("nothing was committed: %+v", node.Status())
}

func encode(string) error {
	frame := transport.AppendMessageFrame(nil, &raft.Message{Type: raft.Heartbeat, From: 1, To: 2, Term: 3, Commit: 4})
	f, _, err := transport.DecodeFrame(frame)
	if err != nil || f.Kind != transport.KindRaft {
		return fmt.Errorf("%v: %w", f, err)
	}
	m, err := transport.DecodeMessage(f.Payload)
	if err != nil || m.Commit != 4 {
		return fmt.Errorf("%v: %w", m, err)
	}
	return nil
}

// store writes, reads the past and watches.
func store(string) error {
	s := mvcc.NewStore(mvcc.Options{})
	hub := mvcc.NewHub(s, mvcc.HubOptions{})
	hub.Open(1)
	hub.Grant(1, mvcc.Credit{Responses: 10, Bytes: 1 << 20})
	hub.Create(1, &mvcc.WatchRequest{Key: []byte("a"), ID: mvcc.AutoWatchID})
	for _, value := range []string{"1", "2"} {
		if _, err := s.Put(&mvcc.PutRequest{Key: []byte("a"), Value: []byte(value)}, nil); err != nil {
			return err
		}
	}
	events := 0
	hub.Publish(func(_ mvcc.StreamID, responses []mvcc.WatchResponse) {
		for _, r := range responses {
			events += len(r.Events)
		}
	})
	r, err := s.View().Range(&mvcc.RangeRequest{Key: []byte("a"), Revision: 2})
	if err != nil || events != 2 || string(r.KVs[0].Value) != "1" {
		return fmt.Errorf("%d events, %v, %v", events, r, err)
	}
	return nil
}

// describeFiles uses what needs no disk: the disk's interface is internal.
func describeFiles(string) error {
	policy, err := wal.ParsePolicy("interval=2ms")
	if err != nil || policy != (wal.Policy{Mode: wal.SyncInterval, Interval: 2 * time.Millisecond}) {
		return fmt.Errorf("%v, %v", policy, err)
	}
	var table bytes.Buffer
	if err := wal.WriteList(&table, []wal.FileRow{{Name: "0000000000000001.wal", Role: "segment", Batches: 2, First: 1, Last: 5}}); err != nil {
		return err
	}
	if !strings.Contains(table.String(), "0000000000000001.wal") || !snapshot.IsName("0000000000000014-0000000000000002.snap") {
		return fmt.Errorf("%s", table.String())
	}
	return nil
}

// judge finds a stale read.
func judge(string) error {
	clock := int64(0)
	recorder := linearizability.NewRecorder(func() int64 { clock++; return clock }, nil, 1)
	write := recorder.Begin(1, 1, "n1", linearizability.Request{Kind: linearizability.Put, Key: "a", Value: "1"})
	write.End(linearizability.Response{Outcome: linearizability.OK, Revision: 2})
	read := recorder.Begin(2, 2, "n2", linearizability.Request{Kind: linearizability.Range, Key: "a"})
	read.End(linearizability.Response{Outcome: linearizability.OK, Revision: 1})
	if report := linearizability.Check(recorder.History(), linearizability.Options{}); report.OK() {
		return fmt.Errorf("a stale read was not found")
	}
	return nil
}

func simulate(string) error {
	r := sim.Run(sim.Options{Seed: 1, Nodes: 3, Chaos: 1_000_000})
	if r.Class != sim.Passed || r.Events == 0 {
		return fmt.Errorf("%v: %v", r.Class, r.Failure)
	}
	return nil
}
