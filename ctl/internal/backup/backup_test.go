package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func backupNamed(dir string, second int) string {
	return filepath.Join(dir, backupPrefix+time.Unix(int64(second), 0).UTC().Format(backupTime)+backupSuffix)
}

// A backup is written as cluster, lineage and revision: "Ax21". --keep is 2.
func TestBackupRotation(t *testing.T) {
	for _, c := range []struct{ name, taken, kept, reported string }{
		{"one history", "Ax1 Ax2 Ax2 Ax3 Ax4", "Ax3 Ax4", ""},
		{"lost volume", "Ax20 Ax21 Ay1 Ay2 Ay3", "Ax21 Ay2 Ay3", "Ay1"},
		{"lineage with a higher revision", "Ax1 Ax2 Ay7 Ay8 Ay9", "Ax2 Ay8 Ay9", ""},
		{"other cluster", "Ax1 Bx7 Bx8 Bx9", "Ax1 Bx8 Bx9", ""},
		{"revision falls and overtakes", "Ax20 Ax21 Ax1 Ax30 Ax31 Ax32 Ax33", "Ax21 Ax32 Ax33", "Ax1"},
		{"volume returns", "Ax21 Ay1 Ay2 Ax22 Ax23 Ax24", "Ay2 Ax23 Ax24", "Ay1"},
	} {
		for _, clock := range []int{+1, -1} {
			dir := t.TempDir()
			var kept, reported []string
			for i, b := range strings.Fields(c.taken) {
				r := backupResult{File: backupNamed(dir, 100+i*clock), History: conn.History{Cluster: b[:1], Lineage: b[1:2]}}
				_, err := fmt.Sscan(b[2:], &r.Revision)
				if err := errors.Join(err, os.WriteFile(r.File, nil, 0o600), r.rotate(2, noLogCheck)); err != nil {
					t.Fatal(err)
				}
				if r.problem() != nil {
					reported = append(reported, b)
				}
			}
			for i, b := range strings.Fields(c.taken) {
				if _, err := os.Stat(backupNamed(dir, 100+i*clock)); err == nil {
					kept = append(kept, b)
				}
			}
			if strings.Join(kept, " ") != c.kept || strings.Join(reported, " ") != c.reported {
				t.Errorf("%s, clock %+d: kept %q, reported %q", c.name, clock, kept, reported)
			}
		}
	}
}

func runBackup(t *testing.T, dir string, endpoints ...string) (r backupResult, err error) {
	t.Helper()
	out, err := holdfast(t, "backup", dir, "--keep=1", "-o=json", "--timeout=20s", "--endpoints="+strings.Join(endpoints, ","))
	if json.Unmarshal([]byte(out), &r) != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return r, err
}

// Older releases wrote no index.
func TestBackupIntoDirectoryWithoutIndex(t *testing.T) {
	full := servertest.Start(t, 1).Addr(0)
	empty := servertest.Start(t, 1).Addr(0)
	dir := t.TempDir()
	succeeds(t, "put", "k", "v", "--endpoints", full)
	for i, from := range []string{full, full, empty, full} {
		succeeds(t, "export", backupNamed(dir, i), "--endpoints", from)
	}
	if err := os.WriteFile(backupNamed(dir, 4), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := runBackup(t, dir, empty)
	if err == nil || cli.ExitCode(err) != cli.ExitNo || !strings.Contains(err.Error(), "backwards from 2 to 1") {
		t.Errorf("error: %v", err)
	}
	if warnings := fmt.Sprint(r.warnings()); !strings.Contains(warnings, "keep "+backupIndexFile+" with the backups") {
		t.Errorf("warnings: %s", warnings)
	}
	want := []protectedBackup{{backupNamed("", 1), keptHigherRevision}, {backupNamed("", 3), keptUnknownHistory}, {backupNamed("", 4), keptUnreadable}}
	if !slices.Equal(r.Protected, want) || len(r.Removed) != 2 || r.Kept != 4 {
		t.Errorf("%+v", r)
	}
	if err := os.WriteFile(filepath.Join(dir, backupIndexFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	// File 3 has all data of file 1.
	if err := r.rotate(1, noLogCheck); err != nil || !slices.Equal(r.Protected, want[1:]) || r.Kept != 3 || !strings.Contains(r.problem().Error(), "was damaged") {
		t.Errorf("with a damaged index: %+v, %v", r, err)
	}
}

// memoryOnlyMember is a member without its data directory. Its lineage is its revision.
type memoryOnlyMember struct {
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedClusterServer
	file     string
	revision int64
	members  int
}

func (m *memoryOnlyMember) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: &pb.ResponseHeader{ClusterId: 0xc, Revision: m.revision}, Errors: []string{api.DataDirRemovedTag + " gone"}}, nil
}

func (m *memoryOnlyMember) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Members: slices.Repeat([]*pb.Member{{}}, m.members)}, nil
}

func (m *memoryOnlyMember) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	content, err := os.ReadFile(m.file)
	return errors.Join(err, stream.SetHeader(metadata.Pairs(api.LineageHeader, fmt.Sprint(m.revision))), stream.Send(&pb.SnapshotResponse{Blob: content}))
}

func TestBackupFromMemory(t *testing.T) {
	healthy := servertest.Start(t, 1).Addr(0)
	dir := t.TempDir()
	succeeds(t, "put", "k", "v", "--endpoints", healthy)
	for i := range 2 {
		succeeds(t, "export", backupNamed(dir, i), "--endpoints", healthy)
	}
	serve := func(revision int64, members int) string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		s, m := grpc.NewServer(), &memoryOnlyMember{file: backupNamed(dir, 1), revision: revision, members: members}
		pb.RegisterMaintenanceServer(s, m)
		pb.RegisterClusterServer(s, m)
		go s.Serve(l)
		t.Cleanup(s.Stop)
		return l.Addr().String()
	}
	if r, err := runBackup(t, t.TempDir(), serve(2, 3), healthy); r.Endpoint != healthy || r.FromMemory || r.MayBeStale {
		t.Errorf("with a healthy member: %+v, %v", r, err)
	}
	if r, err := runBackup(t, t.TempDir(), serve(1, 3), serve(2, 3)); cli.ExitCode(err) != cli.ExitUnavailable || r.History != (conn.History{Cluster: "c", Lineage: "2"}) {
		t.Errorf("without a quorum: %+v, %v", r, err)
	}
	if r, err := runBackup(t, dir, serve(2, 1)); err != nil || !r.FromMemory || r.Kept != 3 {
		t.Errorf("single member: %+v, %v", r, err)
	}
}

func TestBackupWarnsOfOtherHistory(t *testing.T) {
	dir := t.TempDir()
	for i, c := range []struct {
		cluster, lineage string
		warnings         int
	}{{"A", "", 0}, {"A", "x", 0}, {"A", "y", 1}, {"A", "y", 0}, {"B", "y", 1}} {
		r := backupResult{File: backupNamed(dir, i), History: conn.History{Cluster: c.cluster, Lineage: c.lineage}, Revision: int64(i)}
		if err := errors.Join(os.WriteFile(r.File, nil, 0o600), r.rotate(2, noLogCheck)); err != nil || len(r.warnings()) != c.warnings {
			t.Errorf("backup %d: %q, %v", i, r.warnings(), err)
		}
	}
	one := servertest.Start(t, 1).Addr(0)
	other := servertest.Start(t, 1, func(c *server.Config) { c.InitialClusterToken = "other" }).Addr(0)
	if r, err := runBackup(t, t.TempDir(), one, other); cli.ExitCode(err) != cli.ExitNo || !slices.Equal(r.ForeignEndpoints, []string{other}) {
		t.Errorf("two clusters: %+v, %v", r, err)
	}
}

// A member returns to a copy of its directory, and passes its former revision with the same IDs. Compaction leaves no
// trace in the keys, and the log is longer than before.
func TestBackupNoticesRevertedMember(t *testing.T) {
	c := servertest.Start(t, 1)
	dir, data, copied := t.TempDir(), c.Config(0).DataDir, t.TempDir()
	backup := func() backupResult {
		t.Helper()
		r, err := runBackup(t, dir, c.Addr(0))
		if err != nil {
			t.Fatal(err)
		}
		saved := time.Now().Unix() // a backup's name has its time in seconds
		poll.Until(t, "the next second", func() bool { return time.Now().Unix() > saved })
		return r
	}
	put := func(value string, times int) {
		for range times {
			succeeds(t, "put", "k", value, "--endpoints", c.Addr(0), "--timeout=60s")
		}
	}
	put("old", 1)
	first := backup()
	c.Stop(0)
	must(0, os.CopyFS(copied, os.DirFS(data)))
	c.Restart(0)
	put("precious", 1)
	last := backup()
	if last.DivergedFrom != nil || !slices.Equal(last.Removed, []string{filepath.Base(first.File)}) {
		t.Fatalf("after a restart: %+v", last)
	}
	c.Stop(0)
	must(0, errors.Join(os.RemoveAll(data), os.CopyFS(data, os.DirFS(copied))))
	c.Restart(0)
	put("later", 10)
	succeeds(t, "compaction", "12", "--endpoints", c.Addr(0), "--timeout=60s")
	kept := []protectedBackup{{filepath.Base(last.File), keptDiverged}}
	r := backup()
	if s := must(compareFiles(last.File, r.File)); s != mayContinue {
		t.Errorf("the files alone show %d, so the log wasn't needed", s)
	}
	if !slices.Equal(r.Protected, kept) || r.DivergedFrom == nil || len(r.warnings()) != 1 {
		t.Errorf("after the revert: %+v", r)
	}
	if r := backup(); !slices.Equal(r.Protected, kept) || r.Kept != 2 || len(r.warnings()) > 0 {
		t.Errorf("the next backup: %+v", r)
	}
}

// The files on both sides of a break are moved away, so only the index remembers the break.
func TestRotationRemembersBreakOfMovedFiles(t *testing.T) {
	dir := t.TempDir()
	take := func(second int, revision int64, keep int) backupResult {
		r := backupResult{File: backupNamed(dir, second), History: conn.History{Cluster: "A"}, Revision: revision}
		must(0, errors.Join(os.WriteFile(r.File, nil, 0o600), r.rotate(keep, noLogCheck)))
		return r
	}
	take(0, 20, 3)
	before, after := take(1, 21, 3), take(2, 1, 3)
	must(0, errors.Join(os.Remove(before.File), os.Remove(after.File)))
	if r := take(3, 30, 1); !slices.Equal(r.Protected, []protectedBackup{{backupNamed("", 0), keptHigherRevision}}) {
		t.Errorf("%+v", r)
	}
}
