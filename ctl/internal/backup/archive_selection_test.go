package backup

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestRollbackOfASelectionFromAnArchive(t *testing.T) {
	f := startFollowed(t, 1)
	for key := range strings.FieldsSeq("/r/ns/shop /r/ns/shop-eu /r/pods/shop/a /r/pods/web/a /r/svc/specs/shop/a x/1") {
		f.put(0, key, "v")
	}
	f.follow()
	f.await("7-7")
	must(f.Client().Delete(t.Context(), "", clientv3.WithPrefix()))
	must(f.Client().Compact(t.Context(), 8))
	f.await("7-8")
	args := " x/ --pattern /r/ns/shop --pattern /r/**/shop/* --archive " + f.dir + " --endpoints " + f.Addr(0)
	for _, command := range []string{"kv diff --from 7", "kv diff --from 7 --to 8"} {
		expectKV(t, command+args, 0, "4 deletions", "delete /r/ns/shop (last change: revision 8", "delete x/1 (last change: revision 8")
	}
	expectKV(t, "kv rollback --prefix --to 7"+args, 0, "4 additions, in 1 transaction")
	var got string
	for _, kv := range must(f.Client().Get(t.Context(), "", clientv3.WithPrefix())).Kvs {
		got += fmt.Sprintf("%s@%d ", kv.Key, kv.ModRevision)
	}
	if want := "/r/ns/shop@9 /r/pods/shop/a@9 /r/svc/specs/shop/a@9 x/1@9 "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
