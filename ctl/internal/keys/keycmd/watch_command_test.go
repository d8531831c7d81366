//go:build unix

package keycmd

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// watchWith runs watch with a shell script until the test ends. The result waits until the output has a text.
func watchWith(t *testing.T, args, script string) (await func(string) string) {
	ctx, cancel := context.WithCancel(t.Context())
	root, out, done := holdfast.Root(), &proc.Output{}, make(chan error)
	root.SetOut(out)
	root.SetErr(out)
	root.SetArgs(append(strings.Fields(args), "--", "sh", "-c", script))
	go func() { done <- root.ExecuteContext(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("watch ended with %v, want no error", err)
		}
	})
	return func(text string) string {
		t.Helper()
		poll.Within(t, poll.Limit, func() error {
			if !strings.Contains(out.String(), text) {
				return fmt.Errorf("no %q in:\n%s", text, out)
			}
			return nil
		})
		return out.String()
	}
}

func TestWatchRunsOneCommandAtATimeWithTheLatestValue(t *testing.T) {
	c, ctx := start(t), t.Context()
	t.Chdir(t.TempDir())
	if err := syscall.Mkfifo("gate", 0o600); err != nil {
		t.Fatal(err)
	}
	await := watchWith(t, "watch k", `printf '%s keys at %s:' $HOLDFAST_WATCH_COUNT $HOLDFAST_WATCH_REVISION; tee value; echo .
		if grep -q slow value; then cat gate; fi`)
	await("0 keys at 1:.")
	must(c.Put(ctx, "k", "slow"))
	await("slow.")
	for i := range 20 {
		must(c.Put(ctx, "k", fmt.Sprint(i)))
	}
	const hostile = "$(echo run) '\"\n\xff\x00"
	must(c.Compact(ctx, must(c.Put(ctx, "k", hostile)).Header.Revision))
	if err := os.WriteFile("gate", []byte("finished\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	await(hostile + ".")
	must(c.Delete(ctx, "k"))
	want := "0 keys at 1:.\n1 keys at 2:slow.\nfinished\n1 keys at 23:" + hostile + ".\n0 keys at 24:.\n"
	if got := await("at 24:.\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWatchRepeatsAFailedRunAfterAnyWrite(t *testing.T) {
	c := start(t, "p/a", "p/b")
	await := watchWith(t, "watch p/ --prefix", `! grep '^{"key":"p/b","value":"v",'`)
	await("failed at revision 2")
	must(c.Put(t.Context(), "p/a", "v"))
	await("failed at revision 3")
}

func TestWatchRetriesWithBackoff(t *testing.T) {
	c := start(t, "k")
	t.Chdir(t.TempDir())
	await := watchWith(t, "watch k --retry", `test -e "$(cat)" && echo applied`)
	await("revision 2 (exit status 1); it runs again in 2s")
	must(c.Put(t.Context(), "k", "file"))
	await("revision 3 (exit status 1); it runs again in 1s")
	must(0, os.WriteFile("file", nil, 0o600))
	await("applied")
}

// A command that reads the store itself may have seen the value in between.
func TestWatchWithRetryRunsAfterAnUndoneChange(t *testing.T) {
	c := start(t, "k")
	t.Chdir(t.TempDir())
	await := watchWith(t, "watch k --retry", `echo "$(cat) at $HOLDFAST_WATCH_REVISION"; until [ -e gate ]; do sleep .05; done`)
	await("v at 2")
	must(c.Put(t.Context(), "k", "other"))
	must(c.Put(t.Context(), "k", "v"))
	must(0, os.WriteFile("gate", nil, 0o600))
	await("v at 4")
}

func TestWatchWithCommandSurvivesALostQuorum(t *testing.T) {
	holdfast.Expect(t, "watch k/ --endpoints "+proc.UnusedAddress(t)+" -- true", cli.ExitUsage, "pass --prefix")
	holdfast.Expect(t, "watch k/ --prefix=false --endpoints "+proc.UnusedAddress(t)+" -- true", cli.ExitUnavailable) // before the first run

	cluster := servertest.Start(t, 2)
	c := cluster.Client(0)
	must(c.Put(t.Context(), "k", "same"))
	await := watchWith(t, "watch k --endpoints "+cluster.Addr(0), `echo "value=$(cat)."`)
	await("value=same.")
	must(c.Put(t.Context(), "k", "same"))
	cluster.Stop(1)
	await("retrying")
	cluster.Restart(1)
	await("connected again, at revision 3")
	must(c.Put(t.Context(), "k", "new"))
	if out := await("value=new."); strings.Count(out, "value=same.") != 1 {
		t.Errorf("want one run for the unchanged value:\n%s", out)
	}
}
