package simcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestDiskProfileFlag checks that the profile reaches the run, and that a campaign doesn't resume after an edit of the file.
func TestDiskProfileFlag(t *testing.T) {
	name := filepath.Join(t.TempDir(), "disk.txt")
	run := func(profile string, args ...string) (string, error) {
		if err := os.WriteFile(name, []byte(profile), 0o600); err != nil {
			t.Fatal(err)
		}
		out, _, err := runSim(t, append(args, "--disk-profile", name)...)
		return out, err
	}
	if out, err := run("aws-gp3\niops 4321", "--seed", "5", "--verbose"); err != nil || !strings.Contains(out, "iops 4321") {
		t.Errorf("%v\n%s", err, out)
	}
	if _, err := run("aws-gp3\niops many"); err == nil || !strings.Contains(err.Error(), "disk.txt: line 2") {
		t.Errorf("an invalid profile: %v", err)
	}
	campaign := []string{"--seeds", "5..5", "--out", name + ".ndjson"}
	if _, err := run("aws-gp3", campaign...); err != nil {
		t.Fatal(err)
	}
	if _, err := run("aws-gp2", campaign...); err == nil {
		t.Error("the campaign resumed with another disk")
	}
	if command := (&simFlags{scenario: "a.txt", disk: diskFlag{name: "aws-gp2"}}).replay(1); !strings.HasSuffix(command, "sim --scenario a.txt --disk-profile aws-gp2") {
		t.Errorf("replay: %s", command)
	}
}

// TestEmptyDiskProfile: an unset shell variable must not select the default disk.
func TestEmptyDiskProfile(t *testing.T) {
	if _, _, err := runSim(t, "--seed", "5", "--disk-profile", ""); err == nil || !strings.Contains(err.Error(), `no profile ""`) {
		t.Errorf("error: %v", err)
	}
}

func TestSweepNamesDiskProfile(t *testing.T) {
	var out strings.Builder
	c := newSim(nil)
	c.SetOut(&out)
	c.SetErr(&out)
	c.SetArgs(strings.Fields("sweep waiting-closed --seeds 1 --disk-profile aws-gp2 --param policy=at-once --param fsync=1ms"))
	if err := c.Execute(); err != nil || !strings.Contains(out.String(), "--disk-profile aws-gp2 replaces") {
		t.Errorf("%v\n%s", err, &out)
	}
}
