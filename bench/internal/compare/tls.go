package compare

import (
	"context"
	"errors"

	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// startMutualTLS starts a cluster whose members require a certificate from every client and peer.
func startMutualTLS(ctx context.Context, o proc.Options, keys load.Keys, connections int) (*local.Cluster, error) {
	const client = "bench"
	ca, err := testca.New()
	if err != nil {
		return nil, err
	}
	if _, err := ca.IssueClient(client); err != nil {
		return nil, err
	}
	var written error
	o.Scheme, o.Args = "https", append(o.Args, testca.Args()...)
	o.Prepare = func(members []*proc.Member) {
		for _, m := range members {
			written = errors.Join(written, ca.Write(m.Dir, m.Host(), true))
		}
	}
	c, err := local.StartTLS(ctx, o, keys, connections, ca.Client(client))
	if err != nil {
		return nil, errors.Join(written, err) // a member without its certificate doesn't start
	}
	return c, nil
}
