package compat

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const twinKeys = 20

// TestReleasedTwinsStayApart founds a cluster twice with a released binary and the same flags,
// so both histories have the same IDs and no lineage. With the current build, the history that
// has a majority of the mounted disks serves, and the other history keeps its data.
func TestReleasedTwinsStayApart(t *testing.T) {
	forEachRelease(t, withoutLineages, func(t *testing.T, cluster *proc.Cluster, _ string) {
		fillAndUnmount(t, cluster, "real")
		cluster.StartAllForTest(t)
		fillAndUnmount(t, cluster, "twin")
		wantApart(t, cluster, "twin", "real", cluster.Members[0])
		wantApart(t, cluster, "real", "twin", cluster.Members[2])
	})
}

func fillAndUnmount(t *testing.T, cluster *proc.Cluster, history string) {
	client := connect(t, cluster.Members[0].ClientURL, "", "")
	for n := range twinKeys {
		eventually(t, func(ctx context.Context) error {
			_, err := client.Put(ctx, numberedKey(history, n), "v")
			return err
		})
	}
	must(t, cluster.Stop(poll.Limit))
	for _, m := range cluster.Members {
		must(t, os.Rename(m.DataDir, filepath.Join(m.Dir, history)))
	}
}

// wantApart runs the outsider on its disk of the minority's history, and the other members on
// their disks of the majority's.
func wantApart(t *testing.T, cluster *proc.Cluster, majority, minority string, outsider *proc.Member) {
	volume := func(m *proc.Member) string {
		if m == outsider {
			return filepath.Join(m.Dir, minority)
		}
		return filepath.Join(m.Dir, majority)
	}
	for _, m := range cluster.Members {
		must(t, os.Rename(volume(m), m.DataDir))
		m.SetBinary(serverBinary)
	}
	must(t, cluster.StartAll())
	for _, m := range cluster.Members {
		if m == outsider {
			continue
		}
		if own, foreign := countKeys(t, m, majority, twinKeys), countKeys(t, m, minority, twinKeys); own != twinKeys || foreign != 0 {
			t.Errorf("%s serves %d of %d keys of its history, and %d of the other history", m.Name, own, twinKeys, foreign)
		}
	}
	eventually(t, func(ctx context.Context) error {
		status, body, err := ask(ctx, http.MethodGet, outsider.ClientURL+"/readyz", "")
		if status == http.StatusOK {
			t.Fatalf("%s serves without a majority of its own history", outsider.Name)
		}
		if err == nil && !strings.Contains(body, "["+string(reason.OtherLineage)+"]") {
			err = fmt.Errorf("%s doesn't report the other lineage: %s", outsider.Name, body)
		}
		return err
	})
	must(t, cluster.Stop(poll.Limit))
	for _, m := range cluster.Members {
		wantNothingSetAside(t, m)
		must(t, os.Rename(m.DataDir, volume(m)))
	}
}
