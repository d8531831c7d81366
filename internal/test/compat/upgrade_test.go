package compat

import (
	"context"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestRollingUpgrade upgrades a cluster under load, then tries to bring the release back.
func TestRollingUpgrade(t *testing.T) {
	forEachRelease(t, withoutLineages, func(t *testing.T, cluster *proc.Cluster, released string) {
		finish := keepWriting(t, cluster, "load")
		last := cluster.Members[2]
		upgradeAllButLast(t, cluster, released)
		restartWith(t, last, serverBinary)
		lineage := awaitLineage(t, cluster.Members)

		stop(t, last)
		last.SetBinary(released)
		wantDataRefused(t, last)
		wantRejoinRefused(t, last)
		last.SetBinary(serverBinary)
		start(t, last)
		wantJoinRefused(t, cluster, released)

		written := finish()
		if now := awaitLineage(t, cluster.Members); now != lineage {
			t.Errorf("the lineage changed from %x to %x", lineage, now)
		}
		for _, m := range cluster.Members {
			if found := countKeys(t, m, "load", written); found != written || written == 0 {
				t.Errorf("%s has %d of %d acknowledged keys", m.Name, found, written)
			}
			wantNothingSetAside(t, m)
		}
	})
}

// upgradeAllButLast checks that a current leader commits no lineage while a released member is
// listed, running or not, and that a member can still be rolled back.
func upgradeAllButLast(t *testing.T, cluster *proc.Cluster, released string) {
	first, second, last := cluster.Members[0], cluster.Members[1], cluster.Members[2]
	restartWith(t, first, serverBinary)
	restartWith(t, second, serverBinary)
	for _, step := range []func(*testing.T, *proc.Member){stop, start} {
		step(t, last)
		time.Sleep(settle)
		if lineage := lineageOf(t, first) | lineageOf(t, second); lineage != 0 {
			t.Fatalf("lineage %x while a released member is listed (running: %t)", lineage, last.Running())
		}
	}
	restartWith(t, first, released)
	restartWith(t, first, serverBinary)
}

func awaitLineage(t *testing.T, members []*proc.Member) (lineage uint64) {
	t.Helper()
	eventually(t, func(context.Context) error {
		lineage = lineageOf(t, members[0])
		for _, m := range members {
			if own := lineageOf(t, m); own == 0 || own != lineage {
				return fmt.Errorf("%s has lineage %x, %s has %x", m.Name, own, members[0].Name, lineage)
			}
		}
		return nil
	})
	return lineage
}

// wantDataRefused starts a released binary on data with a lineage.
func wantDataRefused(t *testing.T, m *proc.Member) {
	before := checksums(t, m.DataDir)
	must(t, m.Start())
	awaitLog(t, m, "unknown format version")
	select {
	case <-m.Exited():
	case <-time.After(poll.Limit):
	}
	if code := m.ExitCode(); code <= 0 {
		t.Fatalf("the released binary's exit code is %d", code)
	}
	if diff := cmp.Diff(before, checksums(t, m.DataDir)); diff != "" {
		t.Errorf("the released binary changed the data directory:\n%s", diff)
	}
}

// wantRejoinRefused starts a released binary without the member's volume. The cluster must not
// replace the member's incarnation: the volume would be set aside when it is back.
func wantRejoinRefused(t *testing.T, m *proc.Member) {
	volume := filepath.Join(m.Dir, "volume")
	must(t, os.Rename(m.DataDir, volume))
	must(t, m.Start())
	awaitLog(t, m, upgradeAdvice, "has already been bootstrapped") // the first release never rejoins
	_ = m.Kill()                                                   // the process may have exited
	must(t, m.Wipe())
	must(t, os.Rename(volume, m.DataDir))
}

// upgradeAdvice is part of a current member's refusal, which the released member logs.
const upgradeAdvice = "upgrade"

// wantJoinRefused adds a learner that runs a released binary, and then upgrades the learner.
func wantJoinRefused(t *testing.T, cluster *proc.Cluster, released string) {
	client := connect(t, cluster.Members[0].ClientURL, "", "")
	joiner, err := cluster.Join()
	must(t, err)
	var id uint64
	// A change that the client abandons may still be applied, and then its repetition is refused.
	patient, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	eventually(t, func(context.Context) error {
		added, err := client.MemberAddAsLearner(patient, []string{joiner.PeerURL})
		if err == nil {
			id = added.Member.ID
		}
		return err
	})
	joiner.SetBinary(released)
	must(t, joiner.Start())
	awaitLog(t, joiner, upgradeAdvice)
	_ = joiner.Kill() // the process may have exited
	joiner.SetBinary(serverBinary)
	start(t, joiner)
	eventually(t, func(context.Context) error {
		_, err := client.MemberPromote(patient, id)
		return err
	})
}

// awaitLog waits until the member's current process has logged one of the phrases.
func awaitLog(t *testing.T, m *proc.Member, phrases ...string) {
	t.Helper()
	eventually(t, func(context.Context) error {
		log, err := m.Log()
		for _, phrase := range phrases {
			if err != nil || strings.Contains(string(log), phrase) {
				return err
			}
		}
		return fmt.Errorf("%s has logged none of %q", m.Name, phrases)
	})
}

func wantNothingSetAside(t *testing.T, m *proc.Member) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(m.DataDir, "set-aside")); err == nil {
		t.Errorf("%s has set data aside", m.Name)
	}
}

func checksums(t *testing.T, dir string) map[string]uint32 {
	t.Helper()
	sums := map[string]uint32{}
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		sums[path] = crc32.ChecksumIEEE(content)
		return err
	}))
	return sums
}
