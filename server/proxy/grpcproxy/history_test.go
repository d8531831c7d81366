package grpcproxy

import (
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/server/api/historypb"
)

func historyOf(c *clientv3.Client) historypb.HistoryClient {
	return historypb.NewHistoryClient(c.ActiveConnection())
}

func TestHistoryStaysInTheNamespace(t *testing.T) {
	_, through, direct := startBehindProxy(t, func(c *Config) { c.Namespace = "app/" })
	ctx, history := testContext(t), historyOf(through)
	for _, key := range []string{"app/k", "app/k", "app0", "app", "k", "outside"} {
		must(direct.Put(ctx, key, "value of "+key))(t)
	}
	r := &historypb.ChangesRequest{Key: []byte{0}, RangeEnd: []byte{0}, Limit: 1, PrevKv: true}
	first := must(history.Changes(ctx, r))(t)
	if c := first.Changes[0]; string(c.Kv.Key) != "k" || c.Kv.ModRevision != 3 || string(c.PrevKv.GetKey()) != "k" || c.Attribution.Time == 0 || !first.More {
		t.Errorf("first page: %v", first)
	}
	r.OlderThan = first.Changes[0].Kv
	if second := must(history.Changes(ctx, r))(t); second.Changes[0].Kv.ModRevision != 2 || second.More {
		t.Errorf("second page: %v", second)
	}
	got := must(history.Attributions(ctx, &historypb.AttributionsRequest{Keys: [][]byte{[]byte("k"), []byte("outside")}}))(t).Attributions
	if got[0].Time != first.Changes[0].Attribution.Time || got[1].Time != 0 {
		t.Errorf("attributions of a key inside and a key outside: %v", got)
	}
	moment := must(history.RevisionAt(ctx, &historypb.RevisionAtRequest{Key: []byte{0}, RangeEnd: []byte{0}}))(t)
	want := must(historyOf(direct).RevisionAt(ctx, &historypb.RevisionAtRequest{Key: []byte("app/"), RangeEnd: []byte("app0"), Time: moment.Time}))(t)
	if moment.Earliest != want.Earliest || moment.Latest != want.Latest {
		t.Errorf("got %v, want %v", moment, want)
	}
	if _, err := history.Changes(ctx, &historypb.ChangesRequest{}); !errors.Is(err, rpctypes.ErrGRPCEmptyKey) {
		t.Errorf("without a key: %v", err)
	}
}

func TestHistoryNeedsEachCallersPermission(t *testing.T) {
	p, _, direct := startBehindProxy(t)
	ctx := testContext(t)
	for _, name := range []string{"root", "app"} {
		must(direct.RoleAdd(ctx, name))(t)
		must(direct.UserAdd(ctx, name, "password"))(t)
		must(direct.UserGrantRole(ctx, name, name))(t)
	}
	must(direct.RoleGrantPermission(ctx, "app", "app/", "app0", clientv3.PermissionType(clientv3.PermRead)))(t)
	must(direct.AuthEnable(ctx))(t)
	as := func(name string) *clientv3.Client {
		return connect(t, p.Addr(), func(c *clientv3.Config) { c.Username, c.Password = name, "password" })
	}
	root, app := as("root"), as("app")
	for key, want := range map[string]error{"app/k": nil, "secret": rpctypes.ErrGRPCPermissionDenied} {
		must(root.Put(ctx, key, "v"))(t)
		for _, caller := range []struct {
			*clientv3.Client
			want error
		}{{root, nil}, {app, want}, {connect(t, p.Addr()), rpctypes.ErrGRPCUserEmpty}} {
			history := historyOf(caller.Client)
			changes, changesErr := history.Changes(ctx, &historypb.ChangesRequest{Key: []byte(key)})
			_, attributionsErr := history.Attributions(ctx, &historypb.AttributionsRequest{Keys: [][]byte{[]byte("app/k"), []byte(key)}})
			_, momentErr := history.RevisionAt(ctx, &historypb.RevisionAtRequest{Key: []byte(key)})
			for _, err := range []error{changesErr, attributionsErr, momentErr} {
				if !errors.Is(err, caller.want) {
					t.Errorf("%s as %q: got %v, want %v", key, caller.Username, err, caller.want)
				}
			}
			if changesErr == nil && string(changes.Changes[0].Attribution.User) != "root" {
				t.Errorf("%s as %q: got %v, want a change by root", key, caller.Username, changes)
			}
		}
	}
}
