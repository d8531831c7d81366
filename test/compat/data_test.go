package compat

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var release = flag.String("release", "", "write a data directory under this name, for later releases to read (see doc.go)")

// advertised is the peer URL in the data: a member's identity derives from it. Nothing dials it.
const advertised = "http://127.0.0.1:1"

// storedReleases lists the commits of all releases, oldest first. The files of each release must open in every build.
var storedReleases = []string{
	"7d82ccf", "7399a92", "916dbc68", "406f07d2", "302dcab5", "75b31be2", "1ffe4fa5", "af90b8d3", "0c0cedc7", "2df0863d",
	"cabfad24",
}

// TestDataOfReleases opens data directories that releases have written, and wants all that is in them: at the first
// start, and at a second one, which reads what today's server has written at the first. The last release
// must then find the same in its own directory.
func TestDataOfReleases(t *testing.T) {
	t.Parallel()
	for _, commit := range storedReleases {
		t.Run(commit, func(t *testing.T) {
			name, member := filepath.Join("testdata", "data", commit), newMember(t)
			must(t, unpack(name+".tar.zst", member.DataDir))
			starts := []string{"first", "second"}
			if slices.Contains(proc.Releases, commit) {
				starts = append(starts, "rollback")
			}
			for _, which := range starts {
				if which == "rollback" {
					member.SetBinary(releasedBinary(t))
				}
				start(t, member)
				wantDescribed(t, member, name+".txt", which)
				stop(t, member)
			}
		})
	}
}

// wantDescribed compares a member's contents with the description in a file. which names the start.
func wantDescribed(t *testing.T, member *proc.Member, file, which string) {
	t.Helper()
	want, err := os.ReadFile(file)
	must(t, err)
	awaitLogin(t, member.ClientURL)
	// The hash at the compacted revision changes when the replayed compaction ends in the background.
	poll.Within(t, poll.Limit, func() error {
		var options cmp.Options
		if which != "first" {
			options = ignoreLostCompactionHash(t, member.ClientURL, string(want))
		}
		if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(describe(t, member.ClientURL), "\n"), options); diff != "" {
			return fmt.Errorf("%s, %s start: the release had (-), today's server has (+)\n%s", member.Name, which, diff)
		}
		return nil
	})
}

// awaitLogin waits until a login succeeds. A start replays and hashes up to 700 MiB in the background, which can
// delay a request beyond its timeout on a busy machine.
func awaitLogin(t *testing.T, endpoint string) {
	t.Helper()
	anonymous := connect(t, endpoint, "", "")
	poll.Within(t, poll.Limit, func() error {
		_, err := anonymous.Authenticate(t.Context(), "root", passwords["root"])
		return err
	})
}

// ignoreLostCompactionHash omits the hash at the compacted revision from a comparison, if the member has not replayed
// that compaction. As in etcd, a compaction's hash is kept only in memory, and a member that has been idle for ten
// election timeouts takes a snapshot, after which the next start replays nothing. The hashes at later revisions still
// cover the records that the compaction has kept.
func ignoreLostCompactionHash(t *testing.T, endpoint, description string) cmp.Options {
	t.Helper()
	var newest, compacted int64
	if _, err := fmt.Sscanf(description, "revision %d, compacted at %d", &newest, &compacted); err != nil {
		t.Fatal(err)
	}
	hash, err := connect(t, endpoint, "root", passwords["root"]).HashKV(t.Context(), endpoint, compacted)
	if err != nil {
		t.Fatal(err)
	}
	if hash.CompactRevision != compacted { // a compaction's own hash names the previous compaction
		return nil
	}
	prefix := fmt.Sprintf("hash at revision %d:", compacted)
	return cmp.Options{cmpopts.IgnoreSliceElements(func(line string) bool { return strings.HasPrefix(line, prefix) })}
}

// TestWriteData makes a data directory of the server under test.
func TestWriteData(t *testing.T) {
	if *release == "" {
		t.Skip("only with -release")
	}
	member := newMember(t)
	start(t, member)
	fill(t, member, func(c *clientv3.Client) { growLog(t, c, member.DataDir) })
	text := describe(t, member.ClientURL)
	if err := member.Kill(); err != nil { // the next release must also recover the WAL's tail
		t.Fatal(err)
	}
	name := filepath.Join("testdata", "data", *release)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := pack(member.DataDir, name+".tar.zst"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name+".txt", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// keepAlarms keeps the NOSPACE alarm that the stored data has, although the quota has room.
const keepAlarms = "--nospace-auto-disarm-percent=0"

// newMember lays out a cluster of one.
func newMember(t *testing.T) *proc.Member {
	t.Helper()
	return proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 1, Args: []string{
		"--initial-advertise-peer-urls=" + advertised, "--initial-cluster=n1=" + advertised,
		"--bcrypt-cost=4", "--snapshot-catchup-entries=1", keepAlarms,
	}}).Members[0]
}

func start(t *testing.T, member *proc.Member) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*poll.Limit) // a start loads up to 700 MiB
	defer cancel()
	if err := member.Restart(ctx); err != nil {
		t.Fatal(err)
	}
}

func stop(t *testing.T, member *proc.Member) {
	t.Helper()
	if err := member.Stop(poll.Limit); err != nil {
		t.Fatal(err)
	}
}

// connect returns a client for a user, "" for none.
func connect(t *testing.T, endpoint, user, password string) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Username: user, Password: password, DialTimeout: poll.Limit, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}
