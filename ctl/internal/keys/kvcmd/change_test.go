package kvcmd

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func TestGainedLeaseNeedsConfirmation(t *testing.T) {
	f := start(t)
	f.check(f.Put(t.Context(), "/app/host", "db1"))
	f.write("app.json", holdfast.Expect(t, "kv export /app/", 0))
	lease, err := f.Grant(t.Context(), 3600)
	f.check(lease, err)
	f.check(f.Put(t.Context(), "/app/host", "db1", clientv3.WithLease(lease.ID)))
	holdfast.ExpectStderr(t, "kv diff /app/ --from 2", "1 key kept the value, but gained a lease: /app/host")
	if out := holdfast.Expect(t, "kv diff /app/ --from 2", 0); out != "From revision 2 to 3: no differences.\n" {
		t.Errorf("diff prints %q", out)
	}
	for _, command := range []string{"rollback /app/ --prefix --to 2", "rollback /app/host --to 2 --leased", "import app.json --prune", "import app.json --dry-run"} {
		if !strings.Contains(command, "--dry-run") {
			holdfast.Expect(t, "kv "+command+" --max-deletes 1", cli.ExitNo, "1 key would still expire", "Nothing was written")
		}
		holdfast.ExpectStderr(t, "kv "+command+" --yes", "1 key will expire", ": /app/host")
		holdfast.Expect(t, "kv "+command+" --yes -o json", 0, `"expiring":[{"key":"/app/host"}]`, `"leased":[]`, `"unchanged":1`)
	}
	f.check(f.Put(t.Context(), "/app/host", "db2", clientv3.WithLease(lease.ID)))
	holdfast.Expect(t, "kv rollback /app/host --to 3 --leased --dry-run -o json", 0, `"expiring":[]`)
	holdfast.Expect(t, "kv rollback /app/host --to 3", cli.ExitNo, "pass --leased")
	holdfast.Expect(t, "kv rollback /app/ --prefix --to 2", cli.ExitNo, "would still expire")
	holdfast.Expect(t, "kv rollback /app/host --to 2 --leased", cli.ExitNo, "would still expire")
	holdfast.Expect(t, "kv rollback /app/ --prefix --to 2 --only-missing", 0, "Nothing to write")
	f.want("/app/", map[string]string{"host": "db2"})
	holdfast.Expect(t, "kv import app.json --leased", 0, "1 change")
}

func TestMixedResultSaysWhatWasWritten(t *testing.T) {
	f := start(t)
	defer func(open func(*cobra.Command, bool) io.ReadCloser) { openTerminal = open }(openTerminal)
	openTerminal = func(*cobra.Command, bool) io.ReadCloser { // another client writes while the user reads the question
		f.check(f.Put(t.Context(), "/app/theirs", "v"))
		return io.NopCloser(strings.NewReader("y\n"))
	}
	f.check(f.Put(t.Context(), "/app/a", "v"))
	holdfast.Expect(t, "kv rollback --pattern /app/* --to 1 -o json", cli.ExitNo, `"outcome":"conflict"`, `"applied":1`,
		"another client changed /app/theirs", "All changes (1 deletion) were written by revision 4. The state before is revision 3.", "--to 3")
	f.want("/app/", map[string]string{"theirs": "v"})
}

func TestAdviceToRepeatNamesThePoint(t *testing.T) {
	plan := &changeset.Plan{Changes: []changeset.Change{{Key: "a"}, {Key: "b"}}}
	for _, cause := range []error{errors.New("interrupted by a signal"), &changeset.UnknownError{Changes: 1}, &changeset.ConflictError{}} {
		text := (&applyError{err: cause, Result: changeset.Result{Applied: 1}, plan: plan, fixedPoint: "--to 41"}).Error()
		if _, after, _ := strings.Cut(text, "replace the time with --to 41"); !strings.Contains(after, "epeat") {
			t.Errorf("the advice to repeat doesn't follow the revision:\n%s", text)
		}
	}
}
