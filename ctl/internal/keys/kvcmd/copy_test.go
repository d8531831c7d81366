package kvcmd

import (
	"strings"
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
	notice := " got the lease " + cli.LeaseID(lease.ID).String()
	holdfast.ExpectStderr(t, "kv mv a b --overwrite", "The key b"+notice)
	holdfast.ExpectStderr(t, "kv cp b c", "The key c"+notice)
	f.want("", map[string]string{"b": "1", "c": "1"})
	f.check(f.Revoke(t.Context(), lease.ID))
	f.want("", map[string]string{})
}

func TestFolderAsDestinationIsRefused(t *testing.T) {
	f := start(t)
	f.check(f.Put(t.Context(), "/d/m", "1"))
	f.check(f.Put(t.Context(), "/f/m", "replaced"))
	for _, line := range []string{"kv cp /d/m /e/", "kv mv /d/m /f/ --overwrite"} {
		_, advice, _ := strings.Cut(holdfast.Expect(t, line, cli.ExitUsage, "ends with a slash"), "\n  holdfast ")
		holdfast.Expect(t, advice, 0, "OK revision")
	}
	holdfast.Expect(t, "kv mv /e/m /e/", cli.ExitUsage, "already below")
	f.check(f.Put(t.Context(), "/folder/", ""))
	holdfast.Expect(t, "kv mv /folder/ /other/", 0)
	f.want("", map[string]string{"/e/m": "1", "/f/m": "1", "/other/": ""})
	holdfast.Expect(t, "kv mv /e/ /z/", cli.ExitNo, "see --help")
	holdfast.Expect(t, "kv mv --help", 0, "To rename a prefix")
}
