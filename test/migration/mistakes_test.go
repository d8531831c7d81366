package migration

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// onEachVersion runs a test on one member of each version of etcd, with a directory for the migration.
func onEachVersion(t *testing.T, test func(t *testing.T, s *site, dir string)) {
	for _, version := range versions() {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			s := startSite(t, version, 1)
			s.expectWritable()
			test(t, s, filepath.Join(t.TempDir(), "migration"))
		})
	}
}

// run switches to an installation, and waits until its members serve.
func (s *site) run(next installation) {
	s.t.Helper()
	s.switchTo(next)
	check(s.t, s.WaitReady(patient(s.t)))
}

// setAlarm raises or disarms an alarm of the first member, as the member itself would.
func (s *site) setAlarm(action pb.AlarmRequest_AlarmAction, kind pb.AlarmType) {
	s.t.Helper()
	ctx, client := patient(s.t), s.client("root")
	defer client.Close()
	id := must(client.MemberList(ctx))(s.t).Members[0].ID
	must(pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{Action: action, MemberID: id, Alarm: kind}))(s.t)
}

// setPhase rewrites the journal as an interruption would have left it.
func setPhase(t *testing.T, dir, from, to string) {
	t.Helper()
	file := filepath.Join(dir, "migration.json")
	before, after, found := strings.Cut(string(must(os.ReadFile(file))(t)), `"phase":"`+from+`"`)
	if !found {
		t.Fatalf("the phase is not %s: %s", from, before)
	}
	check(t, os.WriteFile(file, []byte(before+`"phase":"`+to+`"`+after), 0o600))
}

func TestPrepareChecksBeforeTheFence(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		s.exits(1, "permission denied", "migrate", "prepare", dir, "--user=app:"+password("app"))
		s.expectWritable()

		obstacle := filepath.Join(dir, "migration-trial.db.part")
		check(t, os.MkdirAll(filepath.Join(obstacle, "full"), 0o700))
		s.exits(74, "was not fenced", "migrate", "prepare", dir)
		s.expectWritable()
		check(t, os.RemoveAll(obstacle))

		s.setAlarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_CORRUPT)
		s.exits(1, "has the alarm CORRUPT", "migrate", "prepare", dir)
		s.exits(1, "holds no migration", "migrate", "abort", dir)
		s.expectFenced()
	})
}

func TestAbortLiftsOnlyItsOwnFence(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		obstacle := snapshotIn(dir) + ".part"
		check(t, os.MkdirAll(filepath.Join(obstacle, "full"), 0o700))
		s.exits(74, "may be fenced", "migrate", "prepare", dir) // fails just after raising the alarm
		s.expectFenced()
		s.exits(1, "prepare has not completed", "migrate", "confirm", dir)
		s.run(s.serving)
		s.expectFenced()
		s.exits(0, "was aborted", "migrate", "abort", dir)
		s.expectWritable()

		check(t, os.RemoveAll(obstacle))
		s.exits(0, "", "migrate", "prepare", dir)
		s.exits(1, "has the alarm CORRUPT", "migrate", "prepare", t.TempDir())
		s.setAlarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_CORRUPT)
		s.exits(1, "didn't raise", "migrate", "confirm", dir)
		for range 2 {
			s.exits(0, "stays active", "migrate", "abort", dir)
		}
		s.expectFenced()
		s.setAlarm(pb.AlarmRequest_DEACTIVATE, pb.AlarmType_CORRUPT)
		s.expectWritable()
		if _, err := os.Stat(snapshotIn(dir)); err == nil {
			t.Error("abort has left the snapshot")
		}
	})
}

func TestRefusedAbortChangesNothing(t *testing.T) {
	t.Parallel()
	s := startSite(t, "3.7", 1)
	dir := filepath.Join(t.TempDir(), "migration")
	s.exits(0, "", "migrate", "prepare", dir)
	s.exits(1, "permission denied", "migrate", "abort", dir, "--user=app:"+password("app"))
	s.expectFenced()
	s.exits(0, "", "migrate", "confirm", dir)
}

// etcd that starts without its data has its former cluster ID.
func TestSnapshotOutlivesEmptiedEtcd(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		s.exits(0, "", "migrate", "prepare", dir)
		s.exits(0, "", "migrate", "confirm", dir)
		saved := string(must(os.ReadFile(snapshotIn(dir)))(t))
		check(t, s.KillAll())
		check(t, os.RemoveAll(filepath.Join(s.Members[0].Dir, s.serving.name)))
		s.run(s.serving)
		for range 2 { // below the snapshot's revision, and then above
			s.exits(65, "may be the last copy", "migrate", "abort", dir, "--discard-new-cluster")
			s.exits(65, "may be the last copy", "migrate", "prepare", dir)
			s.exits(0, "OK", "put", "other", "1")
			s.exits(0, "OK", "put", "other", "2")
		}
		if string(must(os.ReadFile(snapshotIn(dir)))(t)) != saved {
			t.Error("the snapshot has changed")
		}
		check(t, os.Rename(snapshotIn(dir), filepath.Join(dir, "kept.db")))
		s.exits(0, "was aborted", "migrate", "abort", dir, "--discard-new-cluster")
	})
}

func TestConfirmFindsChangesBehindTheFence(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		s.exits(0, "", "migrate", "prepare", dir)
		if out := s.exits(0, "", "migrate", "prepare", dir); strings.Contains(out, "replaced") {
			t.Errorf("a repeated prepare has replaced the snapshot:\n%s", out)
		}
		for _, change := range []struct {
			found   string
			command []string
		}{
			{`user "late" is new`, []string{"user", "add", "late:secret"}},
			{`user "late" has other rights`, []string{"user", "grant-role", "late", "app"}},
			{`role "app" has other rights`, []string{"role", "grant-permission", "app", "read", "more"}},
			{"change of a password", nil},
			{"was disarmed", []string{"alarm", "disarm"}},
		} {
			s.exits(0, "", "migrate", "confirm", dir)
			if change.command == nil {
				must(s.client("root").UserChangePassword(patient(t), "late", "changed"))(t)
			} else {
				s.exits(0, "", change.command...)
			}
			s.exits(65, change.found, "migrate", "confirm", dir)
			s.exits(1, "not confirmed", "migrate", "finish", dir, unchanged)
			s.exits(0, "", "migrate", "prepare", dir)
		}
		s.exits(0, "", "migrate", "confirm", dir)
		s.switchTo(s.imported("holdfast", snapshotIn(dir)))
		s.exits(0, "", "migrate", "finish", dir, unchanged)
		s.exits(0, "OK", "put", "app/late", "v", "--user=late:changed")
	})
}

func TestFinishRefusesOtherData(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		etcd := s.serving
		s.exits(0, "", "migrate", "prepare", dir)
		lacksWrite := s.imported("first", snapshotIn(dir))
		s.exits(0, "", "migrate", "confirm", dir)
		s.exits(0, "", "migrate", "abort", dir)
		s.exits(1, "was aborted", "migrate", "finish", dir, unchanged)
		s.expectWritable()

		s.exits(0, "", "migrate", "prepare", dir)
		lacksPassword := s.imported("second", snapshotIn(dir))
		must(s.client("root").UserChangePassword(patient(t), "app", "changed"))(t)
		s.exits(0, "the snapshot is replaced", "migrate", "prepare", dir)
		s.exits(0, "", "migrate", "confirm", dir)
		s.exits(1, "still lead to the old cluster", "migrate", "finish", dir, unchanged)

		s.switchTo(lacksWrite)
		s.exits(65, "the revision is 2 instead of 3", "migrate", "finish", dir, unchanged)
		s.exits(1, "abort needs the old cluster", "migrate", "abort", dir)
		s.expectFenced()
		s.switchTo(lacksPassword)
		s.exits(65, "change of a password", "migrate", "finish", dir, unchanged)
		s.expectFenced()

		check(t, os.Rename(filepath.Join(s.Members[0].Dir, etcd.name), filepath.Join(s.Members[0].Dir, "aside")))
		s.run(installation{holdfast, etcd.name}) // without data, and with etcd's cluster ID
		s.exits(65, "started without the snapshot", "migrate", "finish", dir, unchanged)
		s.exits(1, "abort needs the old cluster", "migrate", "abort", dir)

		s.run(installation{etcd.server, "aside"})
		s.exits(1, "--discard-new-cluster", "migrate", "abort", dir)
		s.expectFenced()
		s.exits(0, "", "migrate", "abort", dir, "--discard-new-cluster")
		s.expectWritable()
	})
}

func TestNoAbortOnceWritesAreAccepted(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		etcd := s.serving
		s.exits(0, "", "migrate", "prepare", dir)
		s.exits(0, "", "migrate", "confirm", dir)
		ours := s.imported("holdfast", snapshotIn(dir))
		s.switchTo(ours)
		s.exits(1, "the confirmation is", "migrate", "finish", dir, unchanged, "--confirmed-within=1ns")
		s.setAlarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_CORRUPT)
		s.exits(65, "didn't raise", "migrate", "finish", dir, unchanged)
		s.setAlarm(pb.AlarmRequest_DEACTIVATE, pb.AlarmType_CORRUPT)

		setPhase(t, dir, "confirmed", "finishing") // before the alarm is disarmed
		s.exits(1, "finish was interrupted", "migrate", "abort", dir)
		s.expectFenced()
		s.exits(0, "has finished", "migrate", "finish", dir, unchanged)
		s.expectWritable()
		setPhase(t, dir, "finished", "finishing") // after the alarm is disarmed
		var report struct {
			Phase string
			Next  []string
		}
		check(t, json.Unmarshal(must(s.command("migrate", "finish", dir, unchanged, "-o", "json").Output())(t), &report))
		if report.Phase != "finished" || len(report.Next) == 0 {
			t.Errorf("the report is %+v", report)
		}
		noSpace := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE} // no member disarms an alarm for member 0
		must(pb.NewMaintenanceClient(s.client("root").ActiveConnection()).Alarm(patient(t), noSpace))(t)
		s.exits(1, "rejects writes because of the alarm NOSPACE", "migrate", "finish", dir)

		s.run(etcd)
		s.exits(1, "has finished", "migrate", "abort", dir, "--discard-new-cluster")
		s.exits(1, "has finished", "migrate", "prepare", dir)
		s.expectFenced()
	})
}

func TestAlarmDisarmedByHandFinishes(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		s.exits(0, "", "migrate", "prepare", dir)
		s.exits(0, "", "migrate", "confirm", dir)
		s.run(s.imported("holdfast", snapshotIn(dir)))
		s.exits(0, "", "alarm", "disarm")
		s.expectWritable()
		s.exits(0, "", "user", "add", "late:secret")
		s.exits(1, "abort needs the old cluster", "migrate", "abort", dir)
		s.exits(1, "add --accept-unfenced", "migrate", "finish", dir, unchanged)
		s.exits(0, "disarmed by hand", "migrate", "finish", dir, unchanged, "--accept-unfenced")
		s.exits(1, "has finished", "migrate", "abort", dir)
	})
}

// A rehearsal's cluster can have the snapshot's keys, but never had the fence.
func TestRehearsalIsNotTheNewCluster(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "3.7", 1), t.TempDir()
	etcd := s.serving
	s.expectWritable()
	rehearse := func(name string) installation {
		file := filepath.Join(t.TempDir(), "rehearsal.db")
		s.exits(0, "", "export", file)
		return s.imported(name, file)
	}
	lacksUser := rehearse("first")
	s.exits(0, "", "user", "add", "late:secret")
	lacksLease := rehearse("second")
	s.exits(0, "", "lease", "grant", "600")
	s.exits(0, "", "migrate", "prepare", dir)
	s.exits(0, "", "migrate", "confirm", dir)

	s.run(lacksLease)
	s.exits(1, "as in a rehearsal", "migrate", "finish", dir, unchanged)
	s.exits(1, "abort needs the old cluster", "migrate", "abort", dir)
	s.run(lacksUser)
	s.exits(65, `user "late" is missing`, "migrate", "finish", dir, unchanged, "--accept-unfenced")
	s.run(etcd)
	s.exits(0, "was aborted", "migrate", "abort", dir, "--discard-new-cluster")
	s.expectWritable()
}

// etcd's cluster ID ignores the data, so members from different snapshots form one cluster.
func TestEveryMemberIsCompared(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "3.7", 2), t.TempDir()
	s.expectWritable()
	unfenced, lacksUser := filepath.Join(t.TempDir(), "backup.db"), filepath.Join(t.TempDir(), "first.db")
	s.exits(0, "", "export", unfenced)
	s.exits(0, "", "migrate", "prepare", t.TempDir())
	s.exits(0, "", "export", lacksUser)
	s.run(s.imported("holdfast", lacksUser))
	s.exits(0, "", "alarm", "disarm")
	s.exits(0, "", "migrate", "prepare", dir)
	check(t, os.Rename(snapshotIn(dir), lacksUser))
	s.exits(0, "", "user", "add", "late:secret")
	s.exits(0, "", "migrate", "prepare", dir)
	s.exits(0, "", "migrate", "confirm", dir)

	// runMixed restores one member from another file. The constant token keeps the members' IDs, and so their order.
	runMixed := func(odd int, file string) {
		const name = "mixed"
		check(t, s.KillAll())
		data := filepath.Join(s.Members[odd].Dir, name)
		remove := func() {
			for _, m := range s.Members {
				check(t, os.RemoveAll(filepath.Join(m.Dir, name)))
			}
		}
		remove()
		s.restoredByEtcd(name, file)
		check(t, os.Rename(data, data+"-odd"))
		remove()
		next := s.restoredByEtcd(name, snapshotIn(dir))
		check(t, os.RemoveAll(data))
		check(t, os.Rename(data+"-odd", data))
		s.switchTo(next)
	}
	runMixed(1, unfenced)
	s.exits(65, "only some members have the fence", "migrate", "finish", dir, unchanged)
	s.exits(65, "only some members have the fence", "migrate", "finish", dir, unchanged, "--accept-unfenced")
	for odd := range s.Members {
		runMixed(odd, lacksUser)
		s.exits(65, `user "late" is`, "migrate", "finish", dir, unchanged)
		s.expectFenced()
	}
	s.exits(0, "", "alarm", "disarm")
	s.exits(65, "was not fenced", "migrate", "prepare", t.TempDir()) // as the old cluster of another migration
}

// Holdfast's fence has no ID of its own.
func TestAbortOfTheWayBack(t *testing.T) {
	t.Parallel()
	s, there, back, later := startSite(t, "3.7", 1), t.TempDir(), t.TempDir(), t.TempDir()
	s.exits(0, "", "migrate", "prepare", there)
	s.exits(0, "", "migrate", "confirm", there)
	s.switchTo(s.imported("holdfast", snapshotIn(there)))
	s.exits(0, "", "migrate", "finish", there, unchanged)

	s.exits(0, "etcdutl snapshot restore", "migrate", "prepare", back)
	s.exits(1, "is not its fence", "migrate", "finish", there, unchanged)
	s.exits(0, "", "alarm", "disarm")
	s.expectWritable()
	s.exits(0, "", "migrate", "prepare", later)
	s.exits(1, "raised later", "migrate", "abort", back)
	s.expectFenced()
	s.exits(0, "", "migrate", "abort", later)
	s.expectWritable()

	// No write separates the next fences, and the first prepare fails just after raising the alarm.
	failed, stale, current := t.TempDir(), t.TempDir(), t.TempDir()
	check(t, os.MkdirAll(filepath.Join(snapshotIn(failed)+".part", "full"), 0o700))
	s.exits(74, "may be fenced", "migrate", "prepare", failed)
	s.exits(0, "was aborted", "migrate", "abort", failed)
	s.exits(74, "may be fenced", "migrate", "prepare", failed)
	for _, dir := range []string{stale, current} {
		s.exits(0, "", "alarm", "disarm")
		s.exits(0, "", "migrate", "prepare", dir)
	}
	for _, dir := range []string{failed, stale} {
		s.exits(1, "raised later", "migrate", "abort", dir, "--discard-new-cluster")
		s.exits(1, "raised later", "migrate", "prepare", dir)
	}
	s.expectFenced()
	s.exits(0, "", "migrate", "prepare", current)
	s.exits(0, "", "migrate", "abort", current)
	s.exits(0, "was aborted", "migrate", "abort", stale)
	s.expectWritable()
}

// A lease without a holder outlasts the fence in both clusters, and expires after finish.
func TestLeaseExpiresAfterTheFence(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		ctx, client := patient(t), s.client("root")
		lease := must(client.Grant(ctx, 5))(t).ID
		holding, release := context.WithCancel(t.Context())
		defer release()
		must(client.KeepAlive(holding, lease))(t)
		must(client.Put(ctx, "app/leased", "v", clientv3.WithLease(lease)))(t)
		s.exits(0, "1 lease", "migrate", "prepare", dir)
		release()
		overdue := func() {
			client := s.client("root")
			poll.Until(t, "the end of the TTL", func() bool { return must(client.TimeToLive(patient(t), lease))(t).TTL <= 0 })
			s.exits(0, "v", "get", "app/leased")
		}
		overdue()
		s.exits(0, "1 lease", "migrate", "confirm", dir)
		s.run(s.imported("holdfast", snapshotIn(dir)))
		overdue()
		s.exits(0, "1 lease", "migrate", "finish", dir, unchanged)
		client = s.client("root")
		poll.Until(t, "the key's expiry", func() bool { return must(client.Get(patient(t), "app/leased"))(t).Count == 0 })
	})
}

func TestFenceWithMissingMember(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "3.7", 3), t.TempDir()
	check(t, s.Members[0].Stop(poll.Limit))
	poll.Until(t, "a leader", func() bool { return s.command("put", "app/k", "v").Run() == nil })
	s.exits(69, "--allow-missing-members", "migrate", "prepare", dir)
	s.expectWritable()
	s.exits(0, "not checked", "migrate", "prepare", dir, "--allow-missing-members")
	check(t, s.Members[0].Restart(patient(t)))
	s.exits(0, "", "migrate", "confirm", dir) // the member has caught up, and has the fence

	ours := s.imported("holdfast", snapshotIn(dir))
	s.run(ours)
	check(t, s.Members[2].Stop(poll.Limit))
	poll.Until(t, "a leader", func() bool { return s.command("get", "app/k").Run() == nil })
	s.exits(69, "--allow-missing-members", "migrate", "finish", dir, unchanged, "--wait=0s")
	s.exits(0, "not checked", "migrate", "finish", dir, unchanged, "--allow-missing-members")
	s.expectWritable()
}

// The import's adjustments change HashKV and the roles, and must not count as differences.
func TestFenceWithAdjustments(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		ctx, client := patient(t), s.client("root")
		if s.version == "3.4" {
			must(client.RoleGrantPermission(ctx, "app", "z", "a", clientv3.PermissionType(clientv3.PermRead)))(t)
		}
		must(client.Put(ctx, "k/recreated", "old"))(t) // as in TestKeysRecreatedInCompactedRevision
		compacted := must(client.Txn(ctx).Then(clientv3.OpDelete("k", clientv3.WithFromKey()), clientv3.OpPut("k/recreated", "lost")).Commit())(t).Header.Revision
		must(client.Compact(ctx, compacted, clientv3.WithCompactPhysical()))(t)
		must(client.Put(ctx, "k/recreated", "new"))(t)
		s.exits(0, "the import will adjust", "migrate", "prepare", dir)
		s.exits(0, "", "migrate", "confirm", dir)
		s.switchTo(s.imported("holdfast", snapshotIn(dir)))
		s.exits(0, "", "migrate", "finish", dir, unchanged)
		s.exits(0, "new", "get", "k/recreated")
	})
}

func TestCheckWarnsOfLoginForMemberList(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		file := filepath.Join(t.TempDir(), "rehearsal.db")
		s.exits(0, "", "export", file)
		out := s.exits(0, "", "migrate", "check", file, "--data-dir="+dir)
		if strings.Contains(out, "use_proxies") != (s.version < "3.7") {
			t.Errorf("the warning of the member list is wrong for this version:\n%s", out)
		}
	})
}

func TestCheckRefusesUnfitMachine(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "3.7", 1), t.TempDir()
	s.fill(1)
	file, data := filepath.Join(dir, "rehearsal.db"), filepath.Join(dir, "new", "data")
	s.exits(0, "", "export", file)
	fit := []string{"migrate", "check", file, "--data-dir=" + data}
	for _, c := range []struct {
		code  int
		text  string
		flags []string
	}{
		{0, "holdfast migrate prepare", nil},
		{1, "exceeds the quota", []string{"--quota-backend-bytes=500000"}},
		{1, "etcd's data directory", []string{"--data-dir=" + filepath.Join(s.Members[0].Dir, s.serving.name)}},
		{1, "etcd's WAL", []string{"--wal-dir=" + filepath.Join(s.Members[0].Dir, s.serving.name, "member", "wal")}},
		{78, "missing.crt", []string{"--cert-file=missing.crt", "--key-file=missing.key"}},
		{78, "initial-cluster", []string{"--initial-cluster=other=http://127.0.0.1:1"}},
	} {
		s.exits(c.code, c.text, slices.Concat(fit, c.flags)...)
	}
	if names := must(os.ReadDir(dir))(t); len(names) != 1 {
		t.Errorf("the check has left files: %v", names)
	}
	s.exits(0, "", "import", file, "--data-dir="+data)
	s.exits(1, data, fit...)
}

// For revision 0 and for a compaction's revision, etcd returns the hash that the compaction has left.
func TestHashOfCompactionMisleadsNoStep(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		ctx, client := patient(t), s.client("root")
		must(client.Compact(ctx, 0, clientv3.WithCompactPhysical()))(t)
		s.expectWritable()
		s.exits(0, "", "migrate", "prepare", dir)
		s.exits(0, "", "migrate", "confirm", dir)
		s.switchTo(s.imported("holdfast", snapshotIn(dir)))
		s.exits(0, "", "migrate", "finish", dir, unchanged)
	})
	onEachVersion(t, func(t *testing.T, s *site, dir string) {
		ctx, client := patient(t), s.client("root")
		for batch := range 11 { // more than a page of the digest
			var puts []clientv3.Op
			for i := range 100 {
				puts = append(puts, clientv3.OpPut(fmt.Sprint(batch, "/", i), ""))
			}
			must(client.Txn(ctx).Then(puts...).Commit())(t)
		}
		newest := must(client.Put(ctx, "0/0", "again"))(t).Header.Revision
		must(client.Compact(ctx, newest, clientv3.WithCompactPhysical()))(t)
		s.exits(0, "", "migrate", "prepare", dir)
		if journal := must(os.ReadFile(filepath.Join(dir, "migration.json")))(t); !strings.Contains(string(journal), "page_ends") {
			t.Errorf("the digest's requests have no bounds: %s", journal)
		}
		s.exits(0, "", "alarm", "disarm")
		s.exits(0, "", "migrate", "prepare", dir)
		s.exits(0, "", "alarm", "disarm")
		s.expectWritable()
		s.exits(0, "was aborted", "migrate", "abort", dir)
	})
}
