package discovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// The pause between attempts is doubled after each.
const (
	pauseMin = time.Second
	pauseMax = 30 * time.Second
)

// joiner registers one member and waits for the others.
type joiner struct {
	config Config
	self   Self
	log    *slog.Logger
	client *clientv3.Client
	logged map[string]bool // ids of members that were logged
}

// Join registers a member with the service and waits for the others until ctx
// ends: for ever, if they don't come or the service can't be reached. It
// returns the value for --initial-cluster. Errors wrap ErrNoSize, ErrBadSize,
// ErrFull or ErrSameName, or are the context's or the service's.
func Join(ctx context.Context, config Config, self Self, log *slog.Logger) (cluster string, err error) {
	j := &joiner{config: config, self: self, logged: map[string]bool{},
		log: log.With("discovery-token", config.Token, "discovery-endpoints", config.Endpoints)}
	if err := j.retry(ctx, "connect", func(context.Context) (err error) {
		j.client, err = config.dial(j.log)
		return err
	}); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, ignoreCanceled(j.client.Close())) }()
	r, err := j.join(ctx)
	if err != nil {
		return "", err
	}
	if cluster, err = r.cluster(); err != nil {
		return "", err
	}
	j.log.Info("discovery joined cluster successfully", "cluster", cluster)
	return cluster, nil
}

// join reads the registry and performs the missing steps, until the registry is complete.
func (j *joiner) join(ctx context.Context) (*registry, error) {
	for {
		r, err := j.readRegistry(ctx)
		if err != nil {
			return nil, err
		}
		own := r.entryOf(j.self.id())
		switch {
		case own == nil && r.complete():
			return nil, fmt.Errorf("%w: it has its %d members", ErrFull, r.size)
		case own == nil || own.info != j.self.info():
			err = j.register(ctx)
		case r.complete():
			return r, nil
		default:
			err = j.wait(ctx, r)
		}
		if err != nil {
			return nil, err
		}
	}
}

// readRegistry reads the size and the members, at one revision.
func (j *joiner) readRegistry(ctx context.Context) (r *registry, err error) {
	token := j.config.Token
	err = j.retry(ctx, "cluster status check", func(ctx context.Context) error {
		resp, err := j.client.Txn(ctx).Then(
			clientv3.OpGet(sizeKey(token)),
			clientv3.OpGet(membersPrefix(token), clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend)),
		).Commit()
		if err != nil {
			return err
		}
		size, members := resp.Responses[0].GetResponseRange(), resp.Responses[1].GetResponseRange()
		members.Header = resp.Header // headers inside a transaction lack the cluster's id
		r, err = parseRegistry(token, (*clientv3.GetResponse)(size), (*clientv3.GetResponse)(members))
		return err
	})
	if err == nil {
		j.logNewMembers(r)
	}
	return r, err
}

// logNewMembers logs the members that weren't there before.
func (j *joiner) logNewMembers(r *registry) {
	for _, e := range r.invalid {
		if !j.logged[e.id] {
			j.log.Warn("invalid peer info returned from discovery service", "memberKey", memberKey(j.config.Token, e.id), "memberInfo", e.info)
		}
		j.logged[e.id] = true
	}
	for _, e := range r.members() {
		if !j.logged[e.id] {
			j.log.Info("found peer from discovery service", "memberKey", memberKey(j.config.Token, e.id), "memberInfo", e.info)
		}
		j.logged[e.id] = true
	}
}

func (j *joiner) register(ctx context.Context) error {
	key := memberKey(j.config.Token, j.self.id())
	err := j.retry(ctx, "register member", func(ctx context.Context) error {
		_, err := j.client.Put(ctx, key, j.self.info())
		return err
	})
	if err == nil {
		j.log.Info("register member itself successfully", "memberKey", key, "memberInfo", j.self.info())
	}
	return err
}

// wait returns when something may have changed since r: after an event, or when
// the watch has ended for any reason.
func (j *joiner) wait(ctx context.Context, r *registry) error {
	j.log.Info("waiting for peers from discovery service", "clusterSize", r.size, "found-peers", len(r.entries))
	watching, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	resp, open := <-j.client.Watch(watching, membersPrefix(j.config.Token), clientv3.WithPrefix(), clientv3.WithRev(r.revision+1))
	if err := ctx.Err(); err != nil {
		return err
	}
	if !open || resp.Err() != nil {
		ctxtime.Sleep(ctx, pauseMin)
		return ctx.Err()
	}
	return nil
}

// retry calls do until it succeeds or fails permanently.
func (j *joiner) retry(ctx context.Context, what string, do func(context.Context) error) error {
	for wait := pauseMin; ; wait = min(2*wait, pauseMax) {
		err := j.once(ctx, do)
		if err == nil || permanent(err) {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		j.log.Warn("retry connecting to discovery service", "reason", what, "backoff", wait.String(), "error", err.Error())
		if !ctxtime.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
}

func (j *joiner) once(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, j.config.RequestTimeout)
	defer cancel()
	return do(ctx)
}

// permanent reports whether an error remains if the request is repeated: errors
// in the registry's content, certificate files that can't be read, and refusals
// by the service.
func permanent(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return false
	}
	var known interface{ Code() codes.Code } // one of etcd's own errors
	code := codes.OK
	if errors.As(err, &known) {
		code = known.Code()
	} else if s, ok := status.FromError(err); ok {
		code = s.Code()
	}
	switch code {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.ResourceExhausted, codes.Internal, codes.Aborted,
		codes.Unknown: // etcd's "too many requests"
		return false
	}
	return true
}

func ignoreCanceled(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
