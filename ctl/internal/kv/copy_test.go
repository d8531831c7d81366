package kv

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
)

func TestCopyAndMove(t *testing.T) {
	f := start(t)
	for _, value := range []string{"", "-", "a\n\n", "\x00\xff"} {
		f.check(f.Put(t.Context(), "-a b", value))
		holdfast.Succeeds(t, "kv", "cp", "--", "-a b", "\xff'")
		f.want("", map[string]string{"-a b": value, "\xff'": value})
		holdfast.Succeeds(t, "kv", "mv", "--", "\xff'", "*")
		f.want("", map[string]string{"-a b": value, "*": value})
		f.check(f.Delete(t.Context(), "", clientv3.WithPrefix()))
	}

	lease, err := f.Grant(t.Context(), 3600)
	f.check(lease, err)
	f.check(f.Put(t.Context(), "a", "1", clientv3.WithLease(lease.ID)))
	f.check(f.Put(t.Context(), "b", "2"))
	for _, command := range []string{"kv cp ", "kv mv "} {
		holdfast.Expect(t, command+"a b", cli.ExitNo, "pass --overwrite")
		holdfast.Expect(t, command+"missing b --overwrite", cli.ExitNo, "doesn't exist")
		holdfast.Expect(t, command+"a a --overwrite", cli.ExitUsage, "the same key")
	}
	f.want("", map[string]string{"a": "1", "b": "2"})
	holdfast.Expect(t, "kv mv a b --overwrite", 0)
	holdfast.Expect(t, "kv cp b c", 0)
	f.want("", map[string]string{"b": "1", "c": "1"})
	f.check(f.Revoke(t.Context(), lease.ID))
	f.want("", map[string]string{})
}
