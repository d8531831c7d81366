package datadir

import (
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

func TestReadEtcdTail(t *testing.T) {
	deletion := &pb.InternalRaftRequest{AuthUserDelete: &pb.AuthUserDeleteRequest{}}
	list := &pb.InternalRaftRequest{AuthUserList: &pb.AuthUserListRequest{}}
	alarm := func(action pb.AlarmRequest_AlarmAction, kind pb.AlarmType) walRecord {
		return entry(11, &pb.InternalRaftRequest{Alarm: &pb.AlarmRequest{Action: action, Alarm: kind}})
	}
	vote := walRecord{recordState, message(nil, 3, 7, 10)}
	torn := segmentOf(vote, put(10), entry(11, deletion))
	for name, c := range map[string]struct {
		segment        []byte
		changed, fails bool
	}{
		"confirmed change":     {segment: segmentOf(vote, entry(10, deletion), put(11))},
		"read of users":        {segment: segmentOf(vote, put(10), entry(11, list))},
		"replaced by a leader": {segment: segmentOf(vote, put(10), entry(11, deletion), entry(11, nil))},
		"other alarm":          {segment: segmentOf(vote, put(10), alarm(pb.AlarmRequest_DEACTIVATE, pb.AlarmType_NOSPACE))},
		"raised alarm":         {segment: segmentOf(vote, put(10), alarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_CORRUPT))},
		"later change":         {segment: segmentOf(vote, put(10), entry(11, deletion)), changed: true},
		"disarmed fence":       {segment: segmentOf(vote, put(10), alarm(pb.AlarmRequest_DEACTIVATE, pb.AlarmType_CORRUPT)), changed: true},
		"purged entries":       {segment: segmentOf(vote, put(12)), fails: true},
		"damaged":              {segment: torn[:len(torn)-1], fails: true},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(firstSegment)), c.segment, 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := At(disk.OS{}, t.TempDir(), dir).ReadEtcdTail(10)
		want := Tail{Last: raft.EntryID{Term: 2, Index: 11}, Hard: raft.HardState{Term: 3, Vote: 7}, Changed: c.changed}
		if (err != nil) != c.fails || err == nil && got != want {
			t.Errorf("%s: %+v, error %v", name, got, err)
		}
	}
}
