package e2e

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// importDivergent prepares three members from a snapshot. The third one has another value for a key, as bad memory or a
// bug would leave it. None is started.
func importDivergent(t *testing.T, args ...string) *proc.Cluster {
	t.Helper()
	source := startCluster(t, 1)
	c := connect(t, source.Endpoints()...)
	for i := range 10 {
		must(c.Put(patient(t), fmt.Sprintf("k%d", i), "right"))(t)
	}
	file := save(t, source.Endpoints()[0])
	good, bad := withoutDigest(t, file), withoutDigest(t, file)
	changeValue(t, bad, "k7")
	var members []raft.Member
	cluster := uint64(0)
	three := prepared(t, serverBinary, 3, func(m *proc.Member, flags []string) {
		said, id := tool(t, serverBinary, append([]string{"import", good, "--skip-hash-check", "--allow-missing-writes"}, flags...)...), uint64(0)
		if _, err := fmt.Sscanf(said, "member %x of cluster %x:", &id, &cluster); err != nil {
			t.Fatalf("import says %q: %v", said, err)
		}
		members = append(members, raft.Member{ID: raft.NodeID(id), Voter: true, Address: m.PeerURL})
	}, args...)
	exchangeData(t, three.Members[2].DataDir, bad, cluster, members)
	return three
}

// exchangeData makes the data directory of the last of members anew, with other content and the same ids. `holdfast
// import` would give the cluster another id.
func exchangeData(t *testing.T, dir, database string, cluster uint64, members []raft.Member) {
	t.Helper()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	cfg := replica.DefaultConfig()
	cfg.FS, cfg.Dir, cfg.Rand = disk.OS{}, dir, rand.New(rand.NewPCG(1, 2))
	cfg.Cluster, cfg.Member = cluster, members[len(members)-1].ID
	cfg.Initial.Members = slices.SortedFunc(slices.Values(members), func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	if err := replica.Restore(cfg, must(interchange.Read(database, mvcc.Options{}))(t)); err != nil {
		t.Fatal(err)
	}
}

// changeValue changes the value of a key in a database of etcd's format.
func changeValue(t *testing.T, file, key string) {
	t.Helper()
	db := must(bolt.Open(file, 0o600, nil))(t)
	defer db.Close()
	changed := false
	err := db.Update(func(tx *bolt.Tx) error {
		records := tx.Bucket([]byte("key"))
		return records.ForEach(func(rev, record []byte) error {
			var kv mvccpb.KeyValue
			if err := proto.Unmarshal(record, &kv); err != nil || string(kv.Key) != key {
				return err
			}
			kv.Value = []byte("wrong")
			changed = true
			return records.Put(bytes.Clone(rev), must(proto.Marshal(&kv))(t))
		})
	})
	if err != nil || !changed {
		t.Fatalf("changed: %t, %v", changed, err)
	}
}

// startFirstTwo starts the two members that agree, so that one of them leads, then the third.
func startFirstTwo(t *testing.T, c *proc.Cluster, third ...string) {
	t.Helper()
	for _, m := range c.Members[:2] {
		if err := m.Start(); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.WaitReady(patient(t)); err != nil {
		t.Fatal(err)
	}
	if err := c.Members[2].Start(third...); err != nil {
		t.Fatal(err)
	}
}

// awaitAlarm waits until a member reports CORRUPT, and returns the ids of the members that it is raised for.
func awaitAlarm(t *testing.T, m *proc.Member) (members []uint64) {
	t.Helper()
	c := connect(t, m.ClientURL)
	poll.Until(t, "an alarm on "+m.Name, func() bool {
		list, err := c.AlarmList(timeout(t, 5*time.Second))
		if err != nil {
			return false
		}
		for _, a := range list.Alarms {
			if a.Alarm != pb.AlarmType_CORRUPT {
				t.Errorf("alarm %v", a)
			}
			members = append(members, a.MemberID)
		}
		return len(members) > 0
	})
	return members
}

func memberID(t *testing.T, m *proc.Member) uint64 {
	t.Helper()
	return must(connect(t, m.ClientURL).Status(patient(t), m.ClientURL))(t).Header.MemberId
}

// mustBeReadOnly checks that under the alarm CORRUPT each member refuses writes as data loss and answers reads.
func mustBeReadOnly(t *testing.T, c *proc.Cluster) {
	t.Helper()
	for _, m := range c.Members {
		cli := connect(t, m.ClientURL)
		ctx := patient(t)
		for name, write := range map[string]func() error{
			"put":    func() error { _, err := cli.Put(ctx, "k", "v"); return err },
			"delete": func() error { _, err := cli.Delete(ctx, "k"); return err },
			"txn":    func() error { _, err := cli.Txn(ctx).Then(clientv3.OpPut("k", "v")).Commit(); return err },
			"grant":  func() error { _, err := cli.Grant(ctx, 10); return err },
			"compact": func() error {
				_, err := pb.NewKVClient(cli.ActiveConnection()).Compact(ctx, &pb.CompactionRequest{Revision: 8})
				if status.Code(err) != codes.DataLoss {
					t.Errorf("%s: compact: %v", m.Name, err)
				}
				return clientv3.ContextError(ctx, err)
			},
		} {
			if err := write(); err == nil || err.Error() != rpctypes.ErrCorrupt.Error() {
				t.Errorf("%s: %s under the alarm: %v", m.Name, name, err)
			}
		}
		for _, options := range [][]clientv3.OpOption{nil, {clientv3.WithSerializable()}} {
			if got := must(cli.Get(ctx, "k1", options...))(t); len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "right" {
				t.Errorf("%s: k1 is %v", m.Name, got)
			}
		}
		for path, want := range map[string]string{
			"/health":         `{"health":"false","reason":"ALARM CORRUPT"}`,
			"/readyz?verbose": "[-]data_corruption failed: alarm activated: CORRUPT",
		} {
			r := must(http.Get(m.ClientURL + path))(t)
			body := must(io.ReadAll(r.Body))(t)
			r.Body.Close()
			if r.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(body), want) {
				t.Errorf("%s%s: %d %s", m.Name, path, r.StatusCode, body)
			}
		}
	}
}

// The leader compares all members' data and raises the alarm for the one that differs. Writes stop until it is replaced
// and the alarm disarmed.
func TestPeriodicCheckFindsCorruption(t *testing.T) {
	t.Parallel()
	c := importDivergent(t, "--corrupt-check-time=500ms")
	startFirstTwo(t, c, neverCampaigns...) // as the leader, the third member would blame another member
	if err := c.WaitReady(patient(t)); err != nil {
		t.Fatal(err)
	}
	bad := c.Members[2]
	for _, m := range c.Members {
		if got, want := awaitAlarm(t, m), []uint64{memberID(t, bad)}; !slices.Equal(got, want) {
			t.Errorf("%s: alarms for %x, want %x", m.Name, got, want)
		}
	}
	mustBeReadOnly(t, c)
	replace(t, c, bad)
	cli := connect(t, c.Members[0].ClientURL)
	must(cli.AlarmDisarm(patient(t), &clientv3.AlarmMember{}))(t)
	must(cli.Put(patient(t), "k", "v"))(t)
	before := completeChecks(t, c)
	poll.Until(t, "three more corruption checks", func() bool { return completeChecks(t, c) >= before+3 })
	if list := must(cli.AlarmList(patient(t)))(t); len(list.Alarms) > 0 {
		t.Errorf("after the repair: %v", list)
	}
	if got := must(connect(t, bad.ClientURL).Get(patient(t), "k7"))(t); string(got.Kvs[0].Value) != "right" {
		t.Errorf("after the repair k7 is %q", got.Kvs[0].Value)
	}
}

// completeCheck matches the log line of a periodic corruption check to which both peers responded.
var completeCheck = regexp.MustCompile(`finished peer corruption check.*"number-of-peers-checked":2`)

// completeChecks counts these lines on all members, since any member may be the leader.
func completeChecks(t *testing.T, c *proc.Cluster) (n int) {
	for _, m := range c.Members {
		n += len(completeCheck.FindAll(must(m.Log())(t), -1))
	}
	return n
}

// addMember adds a voter. A cluster refuses the change until its members have been connected for a while.
func addMember(t *testing.T, client *clientv3.Client, m *proc.Member) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error { return errorOf(client.MemberAdd(patient(t), []string{m.PeerURL})) })
}

// removeStopped removes a member that is down. A young cluster refuses the change until it has noticed the exit.
func removeStopped(t *testing.T, client *clientv3.Client, id uint64) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error { return errorOf(client.MemberRemove(patient(t), id)) })
}

// replace removes a member, and adds one without data at the same address.
func replace(t *testing.T, c *proc.Cluster, m *proc.Member) {
	t.Helper()
	cli := connect(t, c.Members[0].ClientURL)
	id := memberID(t, m)
	if err := m.Kill(); err != nil {
		t.Fatal(err)
	}
	removeStopped(t, cli, id)
	addMember(t, cli, m)
	if err := m.Wipe(); err != nil {
		t.Fatal(err)
	}
	if err := m.Restart(patient(t), "--initial-cluster-state=existing"); err != nil {
		t.Fatal(err)
	}
}

// A member whose data differs from that of the others doesn't start, with the feature gate for that check.
func TestInitialCheckRefusesCorruptMember(t *testing.T) {
	t.Parallel()
	c := importDivergent(t, "--feature-gates=InitialCorruptCheck=true")
	startFirstTwo(t, c)
	bad := c.Members[2]
	select {
	case <-bad.Exited():
	case <-time.After(poll.Limit):
		t.Fatal("the member with other data still runs")
	}
	log := string(must(bad.Log())(t))
	for _, words := range []string{"starting initial corruption check", "found different hash values from remote peer", "found data inconsistency with peers"} {
		if !strings.Contains(log, words) {
			t.Errorf("no %q in\n%s", words, log)
		}
	}
	if strings.Contains(log, "ready to serve client requests") || bad.ExitCode() != 65 {
		t.Errorf("exit code %d, log\n%s", bad.ExitCode(), log)
	}
	must(connect(t, c.Members[0].ClientURL).Put(patient(t), "k", "v"))(t)
	awaitLog(t, c.Members[0], "initial corruption checking passed")
}

// The hashes that a compaction leaves show which member differs from the majority.
func TestCompactHashCheckFindsCorruption(t *testing.T) {
	t.Parallel()
	c := importDivergent(t, "--feature-gates=CompactHashCheck=true", "--compact-hash-check-time=500ms")
	startFirstTwo(t, c)
	if err := c.WaitReady(patient(t)); err != nil {
		t.Fatal(err)
	}
	must(connect(t, c.Members[1].ClientURL).Compact(patient(t), 9))(t)
	if got, want := awaitAlarm(t, c.Members[0]), []uint64{memberID(t, c.Members[2])}; !slices.Equal(got, want) {
		t.Errorf("alarms for %x, want %x", got, want)
	}
	mustBeReadOnly(t, c)
}

// A member finishes a compaction that a kill interrupted after its restart, with the same hash as the others.
func TestCompactHashCheckAfterRestart(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--feature-gates=CompactHashCheck=true", "--compact-hash-check-time=500ms")
	cli := connect(t, c.Endpoints()...)
	var value [8]byte
	for i := range 500 {
		binary.BigEndian.PutUint64(value[:], uint64(i))
		must(cli.Put(patient(t), fmt.Sprintf("k%d", i%50), string(value[:])))(t)
	}
	must(cli.Compact(patient(t), 400))(t)
	leader := (&operator{T: t, cluster: c}).leader()
	for _, m := range c.Members {
		if m == leader {
			continue
		}
		if err := m.Kill(); err != nil {
			t.Fatal(err)
		}
		if err := m.Restart(patient(t)); err != nil {
			t.Fatal(err)
		}
		awaitLog(t, m, "finished scheduled compaction")
	}
	poll.Until(t, "a complete check by any leader", func() bool {
		return slices.ContainsFunc(c.Members, func(m *proc.Member) bool {
			return bytes.Contains(must(m.Log())(t), []byte("successfully checked hash on whole cluster"))
		})
	})
	if list := must(cli.AlarmList(patient(t)))(t); len(list.Alarms) > 0 {
		t.Errorf("%v", list)
	}
}

func awaitLog(t *testing.T, m *proc.Member, words string) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("%q in the log of %s", words, m.Name), func() bool {
		return bytes.Contains(must(os.ReadFile(m.LogPath))(t), []byte(words))
	})
}
