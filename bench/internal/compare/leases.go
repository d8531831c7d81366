package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

const (
	leaseClients = 4
	leaseWorkers = 100 * leaseClients // concurrent grants and revocations

	registrationTTL  = 9 // seconds; etcd's client renews a lease every third of its TTL
	registrationTime = 30 * time.Second
)

// registrations keeps leases alive with etcd's client, as a service registry does, and counts those that survive.
func registrations(count int) measure {
	return withLeaseClients(func(ctx context.Context, s *subject, clients []*clientv3.Client) (sample, error) {
		renewing, stop := context.WithCancel(ctx)
		defer stop()
		err := inParallel(clients, s.scaled(count, 10), func(c *clientv3.Client, _ int) error {
			lease, err := c.Grant(ctx, registrationTTL)
			if err != nil {
				return err
			}
			responses, err := c.KeepAlive(renewing, lease.ID)
			if err == nil {
				go func() {
					for range responses {
					}
				}()
			}
			return err
		})
		ctxtime.Sleep(ctx, s.shortened(registrationTime))
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		alive, err := clients[0].Leases(ctx)
		if err != nil {
			return nil, err
		}
		stop()
		return sample{survivors: float64(len(alive.Leases))}, inParallel(clients, len(alive.Leases), func(c *clientv3.Client, i int) error {
			if _, err := c.Revoke(ctx, alive.Leases[i].ID); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
				return err
			}
			return nil
		})
	})
}

// expiry grants leases that are never renewed, and measures how long after the last one's TTL all are gone.
func expiry(count int, ttl int64) measure {
	return withLeaseClients(func(ctx context.Context, s *subject, clients []*clientv3.Client) (sample, error) {
		ttl := s.scaled(int(ttl), 2)
		err := inParallel(clients, s.scaled(count, 10), func(c *clientv3.Client, _ int) error {
			_, err := c.Grant(ctx, int64(ttl))
			return err
		})
		if err != nil {
			return nil, err
		}
		due := time.Now().Add(time.Duration(ttl) * time.Second)
		// Listing many leases loads the server, so the polling interval grows with the delay.
		for pause := time.Until(due); ; pause = min(10*time.Millisecond+time.Since(due)/10, 200*time.Millisecond) {
			if !ctxtime.Sleep(ctx, pause) {
				return nil, ctx.Err()
			}
			left, err := clients[0].Leases(ctx)
			if err != nil || len(left.Leases) == 0 {
				return sample{lag: float64(time.Since(due))}, err
			}
		}
	})
}

// withLeaseClients connects etcd's own client library to the leader.
func withLeaseClients(run func(context.Context, *subject, []*clientv3.Client) (sample, error)) measure {
	return func(ctx context.Context, s *subject) (sample, error) {
		if err := s.Follow(ctx); err != nil {
			return nil, err
		}
		var clients []*clientv3.Client
		for range leaseClients {
			c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Members[s.Leader].ClientURL}, Logger: s.Client.GetLogger()})
			if err != nil {
				return nil, err
			}
			defer c.Close()
			clients = append(clients, c)
		}
		got, err := run(ctx, s, clients)
		if err != nil {
			err = fmt.Errorf("%w\n%s", err, s.LogTails(5))
		}
		return got, err
	}
}

// inParallel calls do for 0 to n-1, spread over the clients, and returns one of the errors.
func inParallel(clients []*clientv3.Client, n int, do func(c *clientv3.Client, i int) error) error {
	errs := make([]error, leaseWorkers)
	var workers sync.WaitGroup
	for w := range errs {
		workers.Go(func() {
			for i := w; i < n && errs[w] == nil; i += leaseWorkers {
				errs[w] = do(clients[w%len(clients)], i)
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}
