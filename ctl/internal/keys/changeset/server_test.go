package changeset

import (
	"os"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// fixture is a new single-member cluster. With HOLDFAST_BIN set to etcd's path, the tests run against etcd.
type fixture struct {
	Store
	t *testing.T
}

func start(t *testing.T) fixture {
	t.Parallel()
	var endpoints []string
	if binary := os.Getenv(proc.BinaryVariable); binary != "" {
		endpoints = proc.StartForTest(t, proc.Options{Binary: binary, Members: 1}).Endpoints()
	} else {
		endpoints = servertest.Start(t, 1).Endpoints()
	}
	return connect(t, clientv3.Config{Endpoints: endpoints})
}

func connect(t *testing.T, config clientv3.Config) fixture {
	config.Logger = zap.NewNop()
	client := must(clientv3.New(config))
	t.Cleanup(func() { client.Close() })
	return fixture{Store{client, time.Minute}, t}
}

func must[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

func (f fixture) put(key, value string, opts ...clientv3.OpOption) int64 {
	return must(f.Client.Put(f.t.Context(), key, value, opts...)).Header.Revision
}

func (f fixture) del(key string) int64 {
	return must(f.Client.Delete(f.t.Context(), key)).Header.Revision
}

// values reads a prefix without the code under test.
func (f fixture) values(prefix string, rev int64) map[string]string {
	m := map[string]string{}
	for _, kv := range must(f.Client.Get(f.t.Context(), prefix, clientv3.WithPrefix(), clientv3.WithRev(rev))).Kvs {
		m[string(kv.Key)] = string(kv.Value)
	}
	return m
}
