package load

import (
	"context"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Target is a cluster under load, with the keys that the load has there.
type Target struct {
	*Pool
	Keys Keys
}

const (
	fillClients  = 100
	fillMax      = time.Hour
	removeAtOnce = 10_000 // keys: a server stands still while it deletes
)

// Fill writes all keys, and calls progress with the number of keys written so far.
func (t *Target) Fill(ctx context.Context, progress func(written int)) error {
	const part = 10_000
	fill := t.Calls(t.Keys.Fill())
	for written := 0; written < t.Keys.Count; written += part {
		progress(written)
		if err := all(ctx, fill, int64(min(part, t.Keys.Count-written))); err != nil {
			return err
		}
	}
	return nil
}

// all sends so many requests, none of which may fail.
func all(ctx context.Context, s Sender, requests int64) error {
	if requests <= 0 {
		return nil
	}
	r := Run{Sender: s, Clients: fillClients, Requests: requests, For: fillMax, Patience: fillMax}
	o, err := r.Do(ctx)
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for text, n := range o.Errors {
		return fmt.Errorf("%d of %d requests failed: %s", n, o.Sent, text)
	}
	return nil
}

// Remove deletes the keys below the prefix, in parts, so that no deletion delays other clients for long.
func (t *Target) Remove(ctx context.Context) error {
	for from := 0; from <= t.Keys.Count; from += removeAtOnce {
		end := t.Keys.end()
		if next := from + removeAtOnce; next <= t.Keys.Count {
			end = t.Keys.key(next)
		}
		request := &etcdserverpb.DeleteRangeRequest{Key: t.Keys.key(from), RangeEnd: end}
		if err := t.Ask(ctx, kv+"DeleteRange", request, &etcdserverpb.DeleteRangeResponse{}); err != nil {
			return err
		}
	}
	return nil
}

const (
	settledAnswer = 20 * time.Millisecond // of a server that has no backlog
	settleWithin  = 15 * time.Second
)

// Settle waits until a server that had more than it could do answers as before, so that the next Run doesn't pay for it.
func (t *Target) Settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	for quick := 0; quick < 5 && ctx.Err() == nil; quick++ {
		began := time.Now()
		err := t.Ask(ctx, kv+"Range", &etcdserverpb.RangeRequest{Key: []byte(t.Keys.Prefix)}, &etcdserverpb.RangeResponse{})
		if err != nil || time.Since(began) > settledAnswer {
			quick = -1
		}
		time.Sleep(settledAnswer)
	}
}
