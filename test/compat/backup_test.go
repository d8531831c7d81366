package compat

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestArchivesOfReleases verifies, lists and restores continuous backups that releases wrote. Each follower was
// killed, so the last segment is still open. Each later release continued the archive of the release before it.
func TestArchivesOfReleases(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		commit, revision string
		want             numberedKeys
	}{
		{"406f07d2", "31081054822972", numberedKeys{298, "six", "by-alice"}},
		{"302dcab5", "31081054822980", keysOf302dcab5},
		{"75b31be2", "31081054822986", keysOf75b31be2},
		{"1ffe4fa5", "31081054822992", keysOf1ffe4fa5},
		{"af90b8d3", "31081054822998", keysOfaf90b8d3},
		{"0c0cedc7", "31081054823004", keysOf0c0cedc7},
		{"2df0863d", "31081054823009", keysOf2df0863d},
		{"cabfad24", "31081054823014", keysOfcabfad24},
	} {
		t.Run(c.commit, func(t *testing.T) {
			name, dir := filepath.Join("testdata", "archives", c.commit), t.TempDir()
			must(t, unpack(name+".tar.zst", dir))
			run(t, nil, "archive", "verify", dir)
			changes, err := os.ReadFile(name + ".txt")
			must(t, err)
			if diff := cmp.Diff(string(changes), run(t, []string{"TZ=UTC"}, "archive", "log", dir)); diff != "" {
				t.Errorf("the release listed (-), this build lists (+)\n%s", diff)
			}

			member := newMember(t)
			run(t, nil, "restore", dir, "--to-revision="+c.revision, "--data-dir", member.DataDir, "--name=n1", "--initial-advertise-peer-urls="+advertised)
			start(t, member)
			wantNumberedKeys(t, member, c.want)
		})
	}
}

// TestDataUpgradedByReleases opens the member whose writes the archives hold. Every release from 7399a92 to the named
// commit has written to that directory.
func TestDataUpgradedByReleases(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		commit   string
		revision int64
		hash     uint32 // as the release reported it
		want     numberedKeys
	}{
		{"302dcab5", 31081054822980, 1997121444, keysOf302dcab5},
		{"75b31be2", 31081054822986, 1303204557, keysOf75b31be2},
		{"1ffe4fa5", 31081054822992, 4013569723, keysOf1ffe4fa5},
		{"af90b8d3", 31081054822998, 4070917887, keysOfaf90b8d3},
		{"0c0cedc7", 31081054823004, 1997103420, keysOf0c0cedc7},
		{"2df0863d", 31081054823009, 2037659174, keysOf2df0863d},
		{"cabfad24", 31081054823014, 1600902840, keysOfcabfad24},
	} {
		t.Run(c.commit, func(t *testing.T) {
			member := newMember(t)
			must(t, unpack(filepath.Join("testdata", "data", c.commit+"-upgraded.tar.zst"), member.DataDir))
			start(t, member)
			wantNumberedKeys(t, member, c.want)
			got, err := connect(t, member.ClientURL, "root", "rootpw").HashKV(t.Context(), member.ClientURL, 0)
			must(t, err)
			if got.HashRevision != c.revision || got.Hash != c.hash {
				t.Errorf("hash %d at revision %d, want %d at %d", got.Hash, got.HashRevision, c.hash, c.revision)
			}
		})
	}
}

// TestRestoredByRelease continues a cluster that release 0.3 restored. That release counted
// microseconds, so its revisions are far ahead of today's clock reading.
func TestRestoredByRelease(t *testing.T) {
	t.Parallel()
	const storedRevision, storedKeys = 31081054822968, 306
	member, backup := newMember(t), filepath.Join(t.TempDir(), "backup.db")
	must(t, unpack(filepath.Join("testdata", "data", "916dbc68-restored.tar.zst"), member.DataDir))
	seen := int64(storedRevision)
	serve := func() {
		t.Helper()
		start(t, member)
		client := connect(t, member.ClientURL, "root", "rootpw")
		put, err := client.Put(t.Context(), "txn/a", "changed")
		must(t, err)
		all, err := client.Get(t.Context(), "", clientv3.WithPrefix(), clientv3.WithCountOnly())
		must(t, err)
		if put.Header.Revision <= seen || all.Count != storedKeys {
			t.Fatalf("%d keys at revision %d, after revision %d", all.Count, put.Header.Revision, seen)
		}
		seen = put.Header.Revision
		stop(t, member)
	}
	run(t, nil, "salvage", member.DataDir, backup)
	serve()
	for range 2 {
		run(t, nil, "restore", backup, "--data-dir", member.DataDir, "--name=n1", "--initial-advertise-peer-urls="+advertised)
		serve()
	}
}

// numberedKeys summarizes the keys under "keys/".
type numberedKeys struct {
	count        int
	key1, key150 string
}

var (
	keysOf302dcab5 = numberedKeys{297, "c5", "written-by-0.5"}
	keysOf75b31be2 = numberedKeys{296, "0.6-c", "sixth"}
	keysOf1ffe4fa5 = numberedKeys{295, "0.7-c", "0.7"}
	keysOfaf90b8d3 = numberedKeys{294, "0.8-c", "0.8"}
	keysOf0c0cedc7 = numberedKeys{293, "0.9-c", "0.9"}
	keysOf2df0863d = numberedKeys{293, "0.10-c", "0.10"}
	keysOfcabfad24 = numberedKeys{293, "0.11-c", "0.11"}
)

func wantNumberedKeys(t *testing.T, member *proc.Member, want numberedKeys) {
	t.Helper()
	r, err := connect(t, member.ClientURL, "root", "rootpw").Get(t.Context(), "keys/", clientv3.WithPrefix())
	must(t, err)
	values := map[string]string{}
	for _, kv := range r.Kvs {
		values[string(kv.Key)] = string(kv.Value)
	}
	if got := (numberedKeys{len(values), values[numberedKey("keys", 1)], values[numberedKey("keys", 150)]}); got != want {
		t.Errorf("the member has %+v, want %+v", got, want)
	}
}
