package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

const (
	killBackup = "kill backup"
	// restoresPerRound is the number of random revisions that are restored after each round, besides the last revision.
	restoresPerRound = 8
)

// backup is a "holdfast backup --follow" process and its archive.
type backup struct {
	*rig
	config  Config
	process *proc.Process // nil while the follower is down
}

func (b *backup) path(name string) string { return filepath.Join(b.config.Dir, name) }

// startFollower uses short periods, so that kills interrupt bases and the deletion of expired files.
func (b *backup) startFollower() error {
	args := []string{"backup", "--follow", b.path("archive"), "--endpoints", strings.Join(b.cluster.Endpoints(), ","),
		"--timeout=2s", "--base-every=5s", "--keep-for", (2*b.config.Length + healTimeout).String()}
	dir := b.cluster.Members[0].Dir
	if b.config.Secure { // the peer certificate is valid for clients, and is kept current
		args = append(args, "--user", administrator+":"+password, "--cacert", filepath.Join(dir, testca.TrustedCAs),
			"--cert", filepath.Join(dir, testca.PeerCert), "--key", filepath.Join(dir, testca.PeerKey))
	}
	log, err := os.OpenFile(b.path("archive.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(b.config.Binary, args...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, platform.ChildAttributes(syscall.SIGKILL)
	if err := cmd.Start(); err != nil {
		return err
	}
	b.process = proc.Watch(cmd)
	return nil
}

// killFollower returns an error if the follower had exited by itself.
func (b *backup) killFollower() error {
	p := b.process
	if p == nil {
		return nil
	}
	b.process = nil
	p.WaitOrKill(time.Now())
	if p.Cmd.ProcessState.Exited() {
		return &verdictError{Crashed, fmt.Errorf("the backup follower exited unexpectedly (%v): see %s", p.Cmd.ProcessState, b.path("archive.log"))}
	}
	return nil
}

// run kills and restarts the follower until ctx is done, and leaves the follower running.
func (b *backup) run(ctx context.Context, random *rand.Rand) error {
	for {
		ctxtime.Sleep(ctx, time.Duration(random.Int64N(int64(4*time.Second))))
		if ctx.Err() != nil {
			return nil
		}
		end := b.journal.begin(killBackup, "")
		if err := b.killFollower(); err != nil {
			return err
		}
		ctxtime.Sleep(ctx, time.Duration(random.Int64N(int64(time.Second))))
		end()
		if err := b.startFollower(); err != nil {
			return err
		}
	}
}

// archiveSpan is a span in the output of "holdfast archive".
type archiveSpan struct {
	History string
	From    int64 `json:"from_revision"`
	To      int64 `json:"to_revision"`
}

// command runs a subcommand of "holdfast archive", and returns the spans that it prints.
func (b *backup) command(ctx context.Context, name string, args ...string) ([]archiveSpan, error) {
	var problems strings.Builder
	cmd := exec.CommandContext(ctx, b.config.Binary, append([]string{"archive", name, b.path("archive"), "-o", "json"}, args...)...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("archive %s: %w: %s", name, err, problems.String())
	}
	var result struct{ Spans []archiveSpan }
	err = json.Unmarshal(out, &result)
	return result.Spans, err
}

// await waits until the archive has a revision.
func (b *backup) await(ctx context.Context, revision int64) error {
	for deadline := time.Now().Add(healTimeout); ; ctxtime.Sleep(ctx, retryAfter) {
		spans, err := b.command(ctx, "list")
		if len(spans) > 0 && spans[len(spans)-1].To >= revision {
			return nil
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return errors.Join(fmt.Errorf("the archive did not reach revision %d: see %s", revision, b.path("archive.log")), err)
		}
	}
}

// check verifies the archive, and compares restores at random revisions of a round with the cluster. A gap is legitimate
// if the members have discarded entries while the follower was down, but no fault creates a second history.
func (b *backup) check(ctx context.Context, random *rand.Rand, first, last int64) (verdict string, err error) {
	if err := b.await(ctx, last); err != nil {
		return "", err
	}
	spans, err := b.command(ctx, "verify")
	if err != nil {
		return "", err
	}
	var ofRound []archiveSpan
	for _, s := range spans {
		if s.History != spans[0].History {
			return "", fmt.Errorf("the archive of one cluster has several histories: %v", spans)
		}
		if s.From = max(s.From, first+1); s.From <= s.To {
			ofRound = append(ofRound, s)
		}
	}
	if len(ofRound) == 0 {
		return "ok, but the round created no revision", nil
	}
	revisions := []int64{ofRound[len(ofRound)-1].To}
	for range restoresPerRound {
		s := ofRound[random.IntN(len(ofRound))]
		revisions = append(revisions, s.From+random.Int64N(s.To-s.From+1))
	}
	for _, revision := range revisions {
		if err := b.compare(ctx, revision); err != nil {
			return "", fmt.Errorf("revision %d: %w", revision, err)
		}
	}
	return fmt.Sprintf("ok, %d restores match HashKV, %d gaps", len(revisions), len(ofRound)-1), nil
}

// compare exports a revision, reads the file as a restore does, and compares its HashKV with a live member's.
func (b *backup) compare(ctx context.Context, revision int64) error {
	file, database := b.path("point.db"), b.path("point.unwrapped")
	defer os.Remove(file)
	defer os.Remove(database)
	if _, err := b.command(ctx, "export", file, "--to-revision", fmt.Sprint(revision)); err != nil {
		return err
	}
	if _, err := interchange.Unwrap(file, database, false); err != nil {
		return err
	}
	restored, err := interchange.Read(database, mvcc.Options{})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, healTimeout)
	defer cancel()
	live, err := b.clients.admin(0).HashKV(ctx, b.cluster.Members[0].ClientURL, revision)
	// HashKV depends on the compacted revision, and the round's compaction may have come after the restored point.
	if err == nil && live.CompactRevision > restored.Store.CompactRevision() {
		err = restored.Store.Compact(live.CompactRevision)
	}
	if err != nil {
		return err
	}
	hash, _, at, err := restored.Store.View().HashKV(0)
	if err == nil && (at != revision || hash != live.Hash) {
		err = fmt.Errorf("the restore has revision %d and HashKV %d, but the cluster has HashKV %d", at, hash, live.Hash)
	}
	return err
}

// checkArchive adds the verdict on the archive to a round. It fails only if the run was interrupted.
func (t *runner) checkArchive(ctx context.Context, r *record, out *Round) error {
	if t.backup == nil {
		return nil
	}
	verdict, err := t.backup.check(ctx, t.random(out.Number, partRestores), r.BaseRevision, r.Last)
	if err != nil {
		verdict = err.Error()
		out.Failures = append(out.Failures, "archive: "+verdict)
	}
	out.Checks, out.Archive = append(out.Checks, "archive: "+verdict), verdict
	return ctx.Err()
}
