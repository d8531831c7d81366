package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestStatusNamesWrongDisks: a member returns with its original volume after the cluster was
// founded again without volumes; later a member gets another member's disk.
func TestStatusNamesWrongDisks(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	c := startCluster(t, 3)
	j := &joiner{t, c, nil}
	first, second, third := c.Members[0], c.Members[1], c.Members[2]
	rename := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	stopWithLineage := func(expendable *proc.Member) {
		for _, m := range c.Members {
			awaitPage(t, m.ClientURL+"/conditions", 200, `"lineage":`)
		}
		killAfterSync(t, c, expendable)
	}
	stopWithLineage(third)
	for _, m := range c.Members {
		rename(m.DataDir, m.DataDir+".volume")
	}
	c.StartAllForTest(t)
	stopWithLineage(first)
	rename(first.DataDir, first.DataDir+".empty")
	rename(first.DataDir+".volume", first.DataDir)
	for _, m := range c.Members {
		j.start(m)
	}
	awaitPage(t, first.ClientURL+"/readyz", 503, "[other-lineage]")
	awaitPage(t, second.ClientURL+"/conditions", 200, "peer-other-lineage")
	awaitPage(t, second.ClientURL+"/readyz", 200, "ok")
	for command, code := range map[string]int{"status": 69, "member replace n1 --wait=false": 1} {
		out, err := holdfast(t, append(strings.Fields(command), "--endpoints", second.ClientURL)...)
		if exitCodeOf(err) != code || !strings.Contains(out, "restart the others on their original disks") {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}

	stopAll(t, c)
	rename(second.DataDir, second.DataDir+".own")
	rename(third.DataDir, second.DataDir)
	j.start(second)
	awaitState(t, second, "n2", "swapped")
}

func TestStatusNamesASlowDisk(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	c := proc.StartForTest(t, proc.Options{
		Binary: serverBinary, Members: 1, Args: []string{"--test-disk=powerloss,control=disk"}, Env: []string{"HOLDFAST_ALLOW_TEST_DISK=yes"},
	})
	m := c.Members[0]
	must(0, os.WriteFile(filepath.Join(m.Dir, "disk"), []byte("slow=300ms"), 0o600))(t) // each sync takes a random part of that time
	client := connect(t, m.ClientURL)
	poll.Until(t, "the notice", func() bool {
		must(client.Put(patient(t), "k", "v"))(t)
		out, _ := holdfast(t, "status", "--endpoints", m.ClientURL) // checked below
		return strings.Contains(out, "slow disk")
	})
	at := " --endpoints=" + m.ClientURL
	wantReport(t, "status"+at, 0, `FSYNC +COMMIT\n.* ok .* \d{2,}ms +\d{2,}ms\n`, "notice for n1: slow disk", "holdfast bench fsync")
	wantReport(t, "status -o json"+at, 0, `"code":"disk-slow"`, `"sync_latency":{"count":\d+,"median_seconds"`, `"commit_latency":`)
	if out, _ := holdfast(t, "doctor", "--endpoints", m.ClientURL); !strings.Contains(out, "slow disk: the p99 latency of WAL fsyncs") { // the exit code depends on the machine
		t.Errorf("doctor names no slow disk:\n%s", out)
	}
}
