package torture

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// controlName is the file in a member's folder from which its test disk reads its orders.
const controlName = "disk.control"

// testDiskArgs are the flags and the variable that make a member use a test disk, if any fault needs one.
func testDiskArgs(c Config) (args, env []string) {
	words := []string{"control=" + controlName}
	if c.has(PowerLoss) {
		words = append(words, string(PowerLoss))
	}
	for _, f := range c.Faults {
		if f.needsTestDisk() {
			return []string{"--test-disk=" + strings.Join(words, ",")}, []string{"HOLDFAST_ALLOW_TEST_DISK=yes"}
		}
	}
	return nil, nil
}

// The two fault injectors that change disks.
const (
	byNemesis           = "nemesis"
	byLinkAndDiskFaults = "link and disk faults"
)

// disks writes the control files. The nemesis and the link and disk faults change disks at the same time; the file
// holds the words of both.
type disks struct {
	mu    sync.Mutex
	words map[*proc.Member]map[string]string // by member and fault injector
}

func newDisks() *disks { return &disks{words: map[*proc.Member]map[string]string{}} }

// set replaces the words of one fault injector for a member's disk; "" for a healthy one. The file is replaced by a
// rename, so that the server never reads half of it.
func (d *disks) set(m *proc.Member, by, words string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.words[m] == nil {
		d.words[m] = map[string]string{}
	}
	d.words[m][by] = words
	var all []string
	for _, by := range []string{byLinkAndDiskFaults, byNemesis} {
		if d.words[m][by] != "" {
			all = append(all, d.words[m][by])
		}
	}
	path := filepath.Join(m.Dir, controlName)
	if err := os.WriteFile(path+".new", []byte(strings.Join(all, ",")), 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// heal makes all disks healthy.
func (d *disks) heal(members []*proc.Member) error {
	var errs []error
	for _, m := range members {
		errs = append(errs, d.set(m, byLinkAndDiskFaults, ""), d.set(m, byNemesis, ""))
	}
	return errors.Join(errs...)
}
