package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	keyPrefix  = "counted/"
	valueBytes = 700
	groupKeys  = 60 // written one after the other, each as a record of its own
)

func keyName(n int) string { return fmt.Sprintf("%s%06d", keyPrefix, n) }

func value(n int) string { return strings.Repeat(fmt.Sprintf("%07d", n), valueBytes/7) }

// keys writes numbered keys, and knows which of them were acknowledged: all below next.
type keys struct{ next int }

func (k *keys) write(ctx context.Context, members []*proc.Member, count int) error {
	c, err := connect(members...)
	if err != nil {
		return err
	}
	defer c.Close()
	for range count {
		if err := put(ctx, c, keyName(k.next), value(k.next)); err != nil {
			return fmt.Errorf("put %d: %w", k.next, err)
		}
		k.next++
	}
	return nil
}

// put retries a put that an election has interrupted. On a busy machine, a healthy cluster can change its leader.
func put(ctx context.Context, c *clientv3.Client, key, value string) error {
	const attemptsMax = 5
	for attempt := 1; ; attempt++ {
		_, err := c.Put(ctx, key, value)
		interrupted := errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail) || errors.Is(err, rpctypes.ErrLeaderChanged)
		if !interrupted || attempt == attemptsMax {
			return err
		}
	}
}

// fill writes other data, until the log has grown by so many bytes.
func fill(ctx context.Context, members []*proc.Member, bytes int64) error {
	c, err := connect(members...)
	if err != nil {
		return err
	}
	defer c.Close()
	const chunk = 1 << 20
	errs := make([]error, (bytes+chunk-1)/chunk)
	underWay := make(chan struct{}, 8)
	var puts sync.WaitGroup
	for i := range errs {
		underWay <- struct{}{}
		puts.Go(func() {
			errs[i] = put(ctx, c, "filler", strings.Repeat("x", chunk))
			<-underWay
		})
	}
	puts.Wait()
	return errors.Join(errs...)
}

// missing counts the acknowledged keys that one member doesn't have, or has with another value. The read is
// serializable, so that this member alone answers.
func (k *keys) missing(ctx context.Context, m *proc.Member) (int, error) {
	return k.read(ctx, m, clientv3.WithSerializable())
}

// lost returns how many acknowledged keys a linearizable read doesn't find, and how many members have all of them.
func (k *keys) lost(ctx context.Context, members []*proc.Member) (lost, complete int) {
	lost = k.next
	for _, m := range members {
		if missing, err := k.read(ctx, m); err == nil {
			lost = missing
		}
		if missing, err := k.missing(ctx, m); err == nil && missing == 0 {
			complete++
		}
	}
	return lost, complete
}

func (k *keys) read(ctx context.Context, m *proc.Member, options ...clientv3.OpOption) (missing int, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	c, err := connect(m)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	got, err := c.Get(ctx, keyPrefix, append(options, clientv3.WithPrefix())...)
	if err != nil {
		return 0, err
	}
	there := map[string]string{}
	for _, kv := range got.Kvs {
		there[string(kv.Key)] = string(kv.Value)
	}
	for n := range k.next {
		if there[keyName(n)] != value(n) {
			missing++
		}
	}
	return missing, nil
}

func connect(members ...*proc.Member) (*clientv3.Client, error) {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.ClientURL)
	}
	return clientv3.New(clientv3.Config{Endpoints: urls, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
}

func leads(ctx context.Context, m *proc.Member) (bool, error) {
	c, err := connect(m)
	if err != nil {
		return false, err
	}
	defer c.Close()
	status, err := c.Status(ctx, m.ClientURL)
	return err == nil && status.Leader == status.Header.MemberId, err
}
