package changeset

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func (f fixture) wantHistory(key string, upTo int64, limit int, want string) {
	f.t.Helper()
	replayed, served := f.history(key, upTo, limit), historyText(must(f.History(f.t.Context(), key, upTo, limit)))
	if replayed != want || served != want {
		f.t.Errorf("history of %q up to %d, limit %d: got %q by a replay and %q from the service, want %q", key, upTo, limit, replayed, served, want)
	}
}

// history reads as from etcd.
func (f fixture) history(key string, upTo int64, limit int) string {
	return historyText(must(f.replayKey(f.t.Context(), key, upTo, limit)))
}

func historyText(h *History) string {
	var words []string
	for _, e := range h.Events {
		if e.Deleted {
			e.Value = "deleted"
		}
		words = append(words, fmt.Sprintf("%d=%s", e.Mod, e.Value))
	}
	if h.More {
		words = append(words, "more")
	}
	if h.Compacted != 0 {
		words = append(words, fmt.Sprint("compacted@", h.Compacted))
	}
	return strings.Join(words, " ")
}

func TestHistory(t *testing.T) {
	f := start(t)
	f.wantHistory("k", 0, 0, "")
	f.put("k", "a") // revision 2
	f.put("k", "")
	f.put("k2", "other")
	f.del("k") // 5
	f.put("k", "b")
	f.put("k", "c")
	f.put("k", "d") // 8
	f.del("k2")
	f.put("k3", "last") // 10

	f.wantHistory("k", 0, 0, "8=d 7=c 6=b 5=deleted 3= 2=a")
	f.wantHistory("k", 0, 6, "8=d 7=c 6=b 5=deleted 3= 2=a")
	f.wantHistory("k", 0, 2, "8=d 7=c more")
	f.wantHistory("k", 0, 3, "8=d 7=c 6=b more")
	f.wantHistory("k", 5, 2, "5=deleted 3= more")
	f.wantHistory("k2", 0, 0, "9=deleted 4=other")
	f.wantHistory("never", 0, 0, "")

	must(f.Client.Compact(t.Context(), 4))
	f.wantHistory("k", 0, 0, "8=d 7=c 6=b 5=deleted 3= compacted@4")
	f.wantHistory("k", 3, 0, "3= compacted@4")
	f.wantHistory("k", 2, 0, "compacted@4")
	f.wantHistory("k2", 0, 0, "9=deleted 4=other compacted@4")
	must(f.Client.Compact(t.Context(), 9))
	f.wantHistory("k", 0, 2, "8=d compacted@9")
	f.wantHistory("k2", 0, 0, "9=deleted compacted@9")
	f.wantHistory("never", 0, 0, "compacted@9")

	for from, want := range map[int64]RevisionError{3: {Revision: 3, Oldest: 9}, 11: {Revision: 11, Latest: 10}} {
		var got *RevisionError
		if _, err := f.Diff(t.Context(), Selection{{Key: "k", Prefix: true}}, from, 0, nil); !errors.As(err, &got) || *got != want {
			t.Errorf("diff from %d: got %v, want %v", from, err, &want)
		}
	}
}

func TestUserOfOnePrefix(t *testing.T) {
	root, ctx := start(t), t.Context()
	first := root.put("app/k", "a")
	root.del("app/k")
	root.put("secret", "s")
	for _, name := range []string{"root", "app"} {
		must(root.Client.RoleAdd(ctx, name))
		must(root.Client.UserAdd(ctx, name, "password"))
		must(root.Client.UserGrantRole(ctx, name, name))
	}
	must(root.Client.RoleGrantPermission(ctx, "app", "app/", "app0", clientv3.PermissionType(clientv3.PermReadWrite)))
	must(root.Client.AuthEnable(ctx))

	f := connect(t, clientv3.Config{Endpoints: root.Client.Endpoints(), Username: "app", Password: "password"})
	f.wantHistory("app/k", 0, 0, "3=deleted 2=a")
	must(f.Apply(ctx, must(f.PlanRollback(ctx, Selection{{Key: "app/", Prefix: true}}, first, 0, false)), ApplyOptions{}))
	f.wantHistory("app/k", 0, 0, "5=a 3=deleted 2=a")
	if _, err := f.History(ctx, "secret", 0, 0); !refused(err) || !strings.Contains(err.Error(), "reading secret:") {
		t.Errorf("history of a forbidden key: %v", err)
	}
	if _, err := f.Apply(ctx, &Plan{Changes: []Change{{Key: "secret"}}}, ApplyOptions{}); !Unwritten(err) || !strings.Contains(err.Error(), "writing secret:") {
		t.Errorf("deletion of a forbidden key: %v", err)
	}
}

// Writes between the pages of a scan must not show.
func TestScanReadsOneRevision(t *testing.T) {
	f := start(t)
	entries := append(numbered("", 100), Entry{Key: "\x00"}, Entry{Key: "031\x00"}, Entry{Key: "\xff\xff", Value: "\xff"})
	must(f.Apply(t.Context(), must(f.PlanImport(t.Context(), entries, nil, false)), ApplyOptions{}))
	want, got := f.values("", 0), map[string]string{}
	must(f.Scan(t.Context(), Scope{Key: "", Prefix: true}, 0, func(e Entry) error {
		if len(got) == 0 {
			f.put("099", "late")
			f.del("098")
		}
		got[e.Key] += e.Value
		return nil
	}))
	if diff := cmp.Diff(want, got); diff != "" || len(got) != len(entries) {
		t.Errorf("%d keys: %s", len(got), diff)
	}
}
