// Package writers creates keys in the background while a test disturbs a cluster, and records the acknowledged keys. The
// test chooses the request, and checks afterwards that the cluster has those keys.
package writers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Write creates a key through the client with the given index. A result of nil means that the cluster has acknowledged
// the key. Any error but ErrTolerated fails the test, and stops that client. [Group.Stop] cancels ctx.
type Write func(ctx context.Context, client int, key string) error

// ErrTolerated reports a write that may or may not have happened. The client continues with its next key.
var ErrTolerated = errors.New("the write was not acknowledged")

// Group is a set of clients, each of which writes one key at a time. Its methods are safe for concurrent use.
type Group struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	keys   []string
	counts []int // of each client
}

// Start lets each client write new keys under prefix, until Stop is called or the test ends. The clients are then closed.
func Start(t testing.TB, prefix string, clients []*clientv3.Client, write Write) *Group {
	ctx, cancel := context.WithCancel(t.Context())
	g := &Group{cancel: cancel, counts: make([]int, len(clients))}
	t.Cleanup(g.Stop)
	for i, client := range clients {
		g.running.Go(func() {
			defer client.Close()
			if err := g.writeKeys(ctx, prefix, i, write); err != nil {
				t.Errorf("client %d: %v", i, err)
			}
		})
	}
	return g
}

func (g *Group) writeKeys(ctx context.Context, prefix string, client int, write Write) error {
	for n := 0; ctx.Err() == nil; n++ {
		key := fmt.Sprintf("%s%d/%06d", prefix, client, n)
		err := write(ctx, client, key)
		if err == nil {
			g.record(client, key)
		} else if !errors.Is(err, ErrTolerated) {
			return err
		}
	}
	return nil
}

func (g *Group) record(client int, key string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.keys = append(g.keys, key)
	g.counts[client]++
}

// Keys returns the acknowledged keys.
func (g *Group) Keys() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.keys)
}

// Counts returns the number of acknowledged keys of each client.
func (g *Group) Counts() []int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.counts)
}

// Stop returns when no write is in progress, and no further write begins.
func (g *Group) Stop() {
	g.cancel()
	g.running.Wait()
}
