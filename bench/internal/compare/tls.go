package compare

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// startMutualTLS starts a cluster whose members require a certificate from every client and peer.
//
// The members serve HTTP on a separate port. On a TLS port that also serves HTTP, etcd passes gRPC through net/http,
// which costs far more than the encryption.
func startMutualTLS(ctx context.Context, o proc.Options, keys load.Keys, connections int) (*local.Cluster, error) {
	const client = "bench"
	ca, err := testca.New()
	if err != nil {
		return nil, err
	}
	if _, err := ca.IssueClient(client); err != nil {
		return nil, err
	}
	var prepared error
	o.Scheme, o.Args = "https", append(o.Args, testca.Args()...)
	o.Prepare = func(members []*proc.Member) {
		for _, m := range members {
			port, err := proc.FreePort()
			m.SetExtra(fmt.Sprintf("--listen-client-http-urls=https://%s:%d", m.Host(), port))
			prepared = errors.Join(prepared, err, ca.Write(m.Dir, m.Host(), true))
		}
	}
	c, err := local.StartTLS(ctx, o, keys, connections, ca.Client(client))
	if err != nil {
		return nil, errors.Join(prepared, err) // a member without its certificate doesn't start
	}
	return c, nil
}
