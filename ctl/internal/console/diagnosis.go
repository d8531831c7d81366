package console

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/ctl/internal/diagnose"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

const (
	topInterval      = 2 * time.Second
	diagnosisRowsMax = 200 // of each table
)

// members bypasses the session, whose login needs a quorum.
func (c *cluster) members() diagnose.Cluster {
	return diagnose.Cluster{Flags: &c.flags.Flags, Config: c.config}
}

// top returns the report of "holdfast top" without the probes, and with all text from clients in the escaped form of keys.
func (c *cluster) top(ctx context.Context, q *request) (any, error) {
	query := &diagnosis.TopRequest{Interval: topInterval, By: q.By, Limit: diagnosisRowsMax}
	if err := query.Validate(); err != nil {
		return nil, failf(kindInvalid, "Invalid input: %v.", err)
	}
	a, err := c.members().Top(ctx, query)
	if err != nil {
		return nil, diagnosisFailure("The list of clients", err)
	}
	omitProbes(&a.Top)
	for i := range a.Clients {
		escapeRow(a.Clients[i].Watched, &a.Clients[i].Identity)
	}
	for i := range a.Keys {
		escapeRow(&a.Keys[i].Key, &a.Keys[i].Client)
	}
	for _, requests := range [][]diagnosis.Request{a.Slow, a.Failed} {
		for i := range requests {
			escapeRow(&requests[i].Key, &requests[i].Client)
			requests[i].Error = key(requests[i].Error).String()
		}
	}
	return a, nil
}

// usage returns the report of "holdfast du" for the prefix q.Key. The scan stops when the page cancels its request.
func (c *cluster) usage(ctx context.Context, q *request) (any, error) {
	query := &diagnosis.UsageRequest{Prefix: []byte(q.Key), Separator: []byte("/"), Depth: 1, Limit: diagnosisRowsMax}
	u, err := c.members().Usage(ctx, query, func(*diagnosis.Usage) {})
	if err != nil {
		return nil, diagnosisFailure("The space report", err)
	}
	for _, rows := range [][]diagnosis.UsageRow{u.Children, u.Largest, u.MostVersions} {
		for i := range rows {
			escapeRow(&rows[i].Key, nil)
		}
	}
	return u, nil
}

// escapeRow escapes a row's key and client. Either may be nil.
func escapeRow(k *diagnosis.Key, client *diagnosis.Identity) {
	if k != nil {
		k.Text, k.Binary = key(k.Raw()).String(), nil
	}
	if client != nil {
		client.User, client.Library = key(client.User).String(), key(client.Library).String()
	}
}

func diagnosisFailure(subject string, err error) *failure {
	switch {
	case denied(err), is(err, rpctypes.ErrUserNotFound):
		return failf(kindDenied, "%s is unavailable without the root role. Start holdfast console as a user with that role.", subject)
	case errors.As(err, new(*conn.LoginError)):
		return failureOf(err)
	case errors.Is(err, diagnose.ErrUnsupported):
		return failf(kindUnsupported, "%s is unavailable from etcd, a proxy or an older Holdfast member. Pass the endpoints of current Holdfast members.", subject)
	}
	return failf(kindUnavailable, "%s is unavailable: %v.", subject, err)
}
