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

// TestRollingUpgrade upgrades a cluster of the last release under load, member by member. In each mixed cluster, each
// member leads in turn, so that both versions replicate to each other and forward requests to each other.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	cluster := startReleasedCluster(t)
	lineage := awaitLineage(t, cluster.Members, "")
	finish := keepWriting(t, cluster, "load")
	for _, upgraded := range cluster.Members {
		for _, leader := range cluster.Members {
			makeLeader(t, cluster, leader)
			wantEqualHashes(t, cluster.Members, "")
		}
		restartWith(t, upgraded, serverBinary)
	}
	wantEqualHashes(t, cluster.Members, "")
	wantIntact(t, cluster, lineage, "load", finish())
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
	if _, err := os.Stat(filepath.Join(m.DataDir, "set-aside")); err == nil {
		t.Errorf("%s has set data aside", m.Name)
	}
}
