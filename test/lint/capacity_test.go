package lint

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/health/capacity"
)

const defaultQuota = 2 << 30

// The manual, the alert rules and the deployment files repeat the formulas of package capacity.
func TestOneFormulaForCapacity(t *testing.T) {
	needMemory, needDisk := capacity.Memory(defaultQuota), capacity.Disk(defaultQuota)
	memory := fmt.Sprintf("%v × quota + %d MiB", capacity.MemoryPerQuota, capacity.MemoryBase>>20)
	disk := fmt.Sprintf("%v × quota + %d GiB", capacity.DiskPerQuota, capacity.DiskBase>>30)
	for file, texts := range map[string][]string{
		"docs/capacity.md": {
			fmt.Sprintf("%s, which is %d MiB", memory, needMemory>>20), fmt.Sprintf("%s, which is %d GiB", disk, needDisk>>30),
			fmt.Sprintf("(limit − %d MiB) / %v", capacity.MemoryBase>>20, capacity.MemoryPerQuota),
			fmt.Sprintf("1024 MiB allows %d MiB", capacity.DataFor(1<<30)>>20),
		},
		"deploy/prometheus/rules.yaml": {
			memory, fmt.Sprintf("< %v * ((etcd_server_quota_backend_bytes{job=~\".*holdfast.*\"} or etcd_server_quota_backend_bytes{app_kubernetes_io_name=\"holdfast\"}) > 0) + %d * 1024 * 1024\n", capacity.MemoryPerQuota, capacity.MemoryBase>>20),
		},
		"deploy/kubernetes/holdfast.yaml": {memory, disk},
		"deploy/compose.yaml":             {memory},
		"deploy/package/holdfast.service": {memory},
		"deploy/package/holdfast.yaml":    {memory, disk},
	} {
		for _, text := range texts {
			if !strings.Contains(readProject(t, file), text) {
				t.Errorf("%s lacks %q", file, text)
			}
		}
	}
	for _, c := range []struct {
		file, pattern string
		need          int64
	}{
		{"deploy/kubernetes/holdfast.yaml", `limits: \{memory: (\d+)Gi`, needMemory},
		{"deploy/kubernetes/holdfast.yaml", `storage: (\d+)Gi`, needDisk},
		{"deploy/compose.yaml", `mem_limit: (\d+)g`, needMemory},
		{"deploy/package/holdfast.service", `MemoryMax=(\d+)G`, needMemory},
	} {
		var gib int64
		if m := regexp.MustCompile(c.pattern).FindStringSubmatch(readProject(t, c.file)); m != nil {
			gib, _ = strconv.ParseInt(m[1], 10, 64) // digits, by the pattern
		}
		if gib<<30 < c.need {
			t.Errorf("%s: %s is %d GiB, and the default quota needs %d MiB", c.file, c.pattern, gib, c.need>>20)
		}
	}
}
