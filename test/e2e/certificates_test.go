package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	lin "github.com/holdfast-db/holdfast/linearizability"
)

// clientName is the common name of clients' certificates.
const clientName = "client"

// secureOptions are those of a cluster whose members and clients all show certificates of a new CA.
func secureOptions(t *testing.T, binary string, members int) (*testca.CA, proc.Options) {
	t.Helper()
	ca := must(testca.New())(t)
	must(ca.IssueClient(clientName))(t)
	return ca, proc.Options{Binary: binary, Members: members, Scheme: "https", Args: testca.Args(),
		Prepare: func(members []*proc.Member) { writeCertificates(t, ca, members, true) }}
}

// writeCertificates replaces what members trust and, with newPairs, what they show.
func writeCertificates(t *testing.T, ca *testca.CA, members []*proc.Member, newPairs bool) {
	t.Helper()
	for _, m := range members {
		if err := ca.Write(m.Dir, m.Host(), newPairs); err != nil {
			t.Fatal(err)
		}
	}
}

func dialSecure(t *testing.T, config *tls.Config, endpoints []string) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: poll.Limit, TLS: config})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// recordingClient puts and gets, and records the answers.
type recordingClient struct {
	id         int
	client     *clientv3.Client
	now        func() int64
	operations []lin.Operation
}

func (w *recordingClient) run(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		key := fmt.Sprintf("k%d", (n+w.id)%5)
		op := lin.Operation{Client: w.id, Call: w.now()}
		limit, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		if n%2 == 0 {
			op.Request = lin.Request{Kind: lin.Put, Key: key, Value: fmt.Sprintf("w%d.%d", w.id, n)}
			reply, err := w.client.Put(limit, key, op.Request.Value)
			op.Response = outcome(err)
			if err == nil {
				op.Response.Revision = reply.Header.Revision
			}
		} else {
			op.Request = lin.Request{Kind: lin.Range, Key: key}
			reply, err := w.client.Get(limit, key)
			op.Response = outcome(err)
			if err == nil {
				op.Response.Revision, op.Response.Count = reply.Header.Revision, reply.Count
				for _, kv := range reply.Kvs {
					op.Response.KVs = append(op.Response.KVs, lin.KeyValue{
						Key: string(kv.Key), Value: string(kv.Value), Create: kv.CreateRevision, Mod: kv.ModRevision, Version: kv.Version,
					})
				}
			}
		}
		cancel()
		op.Return = w.now()
		if op.Response.Outcome == lin.Ambiguous {
			op.Return = lin.Never
			if op.Request.Kind == lin.Range {
				continue // proves nothing
			}
		}
		w.operations = append(w.operations, op)
		time.Sleep(2 * time.Millisecond)
	}
}

func outcome(err error) lin.Response {
	if err != nil {
		return lin.Response{Outcome: lin.Ambiguous, Error: err.Error()}
	}
	return lin.Response{Outcome: lin.OK}
}

// allChanges returns all changes since the cluster began, among them those of ambiguous puts.
func allChanges(t *testing.T, c *clientv3.Client) (log []lin.Change) {
	ctx := patient(t)
	now := must(c.Get(ctx, "k", clientv3.WithPrefix()))(t)
	for response := range c.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(2)) {
		if err := response.Err(); err != nil {
			t.Fatal(err)
		}
		for _, ev := range response.Events {
			kv := ev.Kv
			log = append(log, lin.Change{KV: lin.KeyValue{
				Key: string(kv.Key), Value: string(kv.Value), Create: kv.CreateRevision, Mod: kv.ModRevision, Version: kv.Version,
			}})
			if kv.ModRevision == now.Header.Revision {
				return log
			}
		}
	}
	t.Fatalf("the watch ended after %d changes", len(log))
	return nil
}

// TestCertificateRotationUnderLoad: clients put and get while all members restart and all certificates and the
// authority are replaced. Their history is linearizable, and in the end members refuse certificates of the old
// authority.
func TestCertificateRotationUnderLoad(t *testing.T) {
	t.Parallel()
	if os.Getenv(proc.BinaryVariable) != "" {
		t.Skip("etcd reads its authorities once, at the start")
	}
	ca, options := secureOptions(t, serverBinary, 3)
	c := proc.StartForTest(t, options)
	endpoints := c.Endpoints()

	began := time.Now()
	load, stop := context.WithCancel(context.Background())
	defer stop()
	var work sync.WaitGroup
	clients := make([]*recordingClient, 6)
	for i := range clients {
		clients[i] = &recordingClient{id: i, client: dialSecure(t, ca.Client(clientName), endpoints), now: func() int64 { return int64(time.Since(began)) }}
		work.Go(func() { clients[i].run(load) })
	}
	restartAll := func() {
		for _, m := range c.Members {
			if err := m.Stop(poll.Limit); err != nil && !errors.Is(err, proc.ErrNotRunning) {
				t.Log(err) // its exit code
			}
			if err := m.Restart(patient(t)); err != nil {
				t.Fatal(err)
			}
		}
	}
	restartAll()

	if err := ca.AddAuthority(); err != nil {
		t.Fatal(err)
	}
	writeCertificates(t, ca, c.Members, false) // all members trust the second authority before any shows its certificate
	writeCertificates(t, ca, c.Members, true)
	old := ca.ClientWith(must(ca.IssueClient(clientName))(t))
	fresh := dialSecure(t, ca.Client(clientName), endpoints)
	if _, err := fresh.Get(patient(t), "k0"); err != nil {
		t.Errorf("with the second authority's certificate, before any restart: %v", err)
	}
	if _, err := dialSecure(t, old, endpoints).Get(patient(t), "k0"); err != nil {
		t.Errorf("with the first one's, while both are trusted: %v", err)
	}
	restartAll() // peers dial again, with their new certificates
	ca.DropOldAuthorities()
	writeCertificates(t, ca, c.Members, false)
	if _, err := dialSecure(t, old, endpoints).Get(timeout(t, time.Second), "k0"); err == nil {
		t.Error("the first authority's certificate was accepted after it was dropped")
	}
	restartAll()
	stop()
	work.Wait()

	h := &lin.History{BaseRevision: 1, Log: allChanges(t, fresh)}
	acknowledged := 0
	for _, w := range clients {
		for _, op := range w.operations {
			if op.Response.Outcome == lin.OK {
				acknowledged++
			}
			h.Operations = append(h.Operations, op)
		}
	}
	for _, v := range lin.Check(h, lin.Options{PerKeyTimeout: time.Minute, Windows: -1}).Verdicts {
		if v.Failed() {
			t.Error(v)
		}
	}
	t.Logf("%d operations, %d acknowledged, in %v", len(h.Operations), acknowledged, time.Since(began).Round(time.Millisecond))
	if acknowledged < 200 {
		t.Errorf("only %d operations were acknowledged", acknowledged)
	}
}
