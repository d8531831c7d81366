package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestRollingUpgrade upgrades a cluster of the last release under load, member by member. Both mixed clusters go through
// the faults of injectFaults.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	cluster := startReleasedCluster(t)
	lineage := awaitLineage(t, cluster.Members, "")
	finish := keepWriting(t, cluster, "load")
	for i, upgraded := range cluster.Members {
		if i > 0 {
			injectFaults(t, cluster)
		}
		restartWith(t, upgraded, serverBinary)
	}
	wantEqualHashes(t, cluster.Members, "")
	wantIntact(t, cluster, lineage, "load", finish())
}

// TestFoundersOfBothReleases creates a cluster whose members run both releases, and completes the upgrade under load.
func TestFoundersOfBothReleases(t *testing.T) {
	t.Parallel()
	for name, released := range map[string]int{"one of the last release": 1, "two of the last release": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 3})
			for _, m := range cluster.Members[:released] {
				m.SetBinary(releasedBinary(t))
			}
			cluster.StartAllForTest(t)
			lineage := awaitLineage(t, cluster.Members, "")
			finish := keepWriting(t, cluster, "load")
			wantEqualHashes(t, cluster.Members, "")
			for _, m := range cluster.Members {
				makeLeader(t, cluster, m)
				replaceDisk(t, cluster, m)
			}
			for _, m := range cluster.Members[:released] {
				restartWith(t, m, serverBinary)
			}
			wantEqualHashes(t, cluster.Members, "")
			wantIntact(t, cluster, lineage, "load", finish())
		})
	}
}

// injectFaults lets each member lead in turn, so that both releases replicate and forward requests to each other. Each
// leader is killed, and later loses its disk. Finally, all members are killed at once.
func injectFaults(t *testing.T, cluster *proc.Cluster) {
	t.Helper()
	for _, m := range cluster.Members {
		makeLeader(t, cluster, m)
		wantEqualHashes(t, cluster.Members, "")
		must(t, m.Kill())
		start(t, m)
		makeLeader(t, cluster, m)
		replaceDisk(t, cluster, m)
	}
	must(t, cluster.KillAll())
	cluster.StartAllForTest(t)
	wantEqualHashes(t, cluster.Members, "")
}

// replaceDisk kills a member, and starts the member on an empty disk. It returns when the member has led again, which
// proves that the member has its vote back.
func replaceDisk(t *testing.T, cluster *proc.Cluster, m *proc.Member) {
	t.Helper()
	must(t, m.Kill())
	must(t, m.Wipe())
	start(t, m)
	makeLeader(t, cluster, m)
	wantEqualHashes(t, cluster.Members, "")
}

// makeLeader asks every member to transfer the leadership, because only the leader accepts the request.
func makeLeader(t *testing.T, cluster *proc.Cluster, target *proc.Member) {
	t.Helper()
	clients := connectAll(t, cluster)
	eventually(t, func(ctx context.Context) error {
		status, err := clients[0].Status(ctx, target.ClientURL)
		if err != nil || status.Leader == status.Header.MemberId {
			return err
		}
		problems := []error{fmt.Errorf("%s doesn't lead", target.Name)}
		for _, client := range clients {
			_, err := client.MoveLeader(ctx, status.Header.MemberId)
			problems = append(problems, err)
		}
		return errors.Join(problems...)
	})
}

// wantEqualHashes writes through each member, and compares the members' hashes at the last of those revisions.
func wantEqualHashes(t *testing.T, members []*proc.Member, user string) {
	t.Helper()
	var revision int64
	for _, m := range members {
		client := connect(t, m.ClientURL, user, passwords[user])
		eventually(t, func(ctx context.Context) error {
			put, err := client.Put(ctx, "through/"+m.Name, "v")
			if err == nil {
				revision = put.Header.Revision
			}
			return err
		})
	}
	hashes := make([]uint32, len(members))
	for i, m := range members {
		client := connect(t, m.ClientURL, user, passwords[user])
		eventually(t, func(ctx context.Context) error {
			got, err := client.HashKV(ctx, m.ClientURL, revision)
			if err == nil {
				hashes[i] = got.Hash
			}
			return err
		})
	}
	if slices.Min(hashes) != slices.Max(hashes) {
		t.Fatalf("the hashes at revision %d are %v", revision, hashes)
	}
}

// wantIntact requires the same lineage as before, and all keys that keepWriting has written, on every member.
func wantIntact(t *testing.T, cluster *proc.Cluster, lineage uint64, prefix string, written int) {
	t.Helper()
	if now := awaitLineage(t, cluster.Members, ""); now != lineage {
		t.Errorf("the lineage changed from %x to %x", lineage, now)
	}
	for _, m := range cluster.Members {
		if found := countKeys(t, m, prefix, written); found != written || written == 0 {
			t.Errorf("%s has %d of %d acknowledged keys", m.Name, found, written)
		}
		wantNothingSetAside(t, m)
	}
}

func awaitLineage(t *testing.T, members []*proc.Member, user string) (lineage uint64) {
	t.Helper()
	eventually(t, func(context.Context) error {
		lineage = lineageOf(t, members[0], user)
		for _, m := range members {
			if own := lineageOf(t, m, user); own == 0 || own != lineage {
				return fmt.Errorf("%s has lineage %x, %s has %x", m.Name, own, members[0].Name, lineage)
			}
		}
		return nil
	})
	return lineage
}

func wantNothingSetAside(t *testing.T, m *proc.Member) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(m.FilesDir(), "set-aside")); err == nil {
		t.Errorf("%s has set data aside", m.Name)
	}
}
