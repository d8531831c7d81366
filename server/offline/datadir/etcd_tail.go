package datadir

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// Tail describes the end of a stopped member's log.
type Tail struct {
	Member, Cluster uint64
	Last            raft.EntryID
	Hard            raft.HardState
	// Changed is true if the log may change data in spite of a CORRUPT alarm; see ReadEtcdTail.
	Changed bool
}

// ReadEtcdTail reads the WAL of a stopped etcd. The tail is changed if
// an entry after an index has a request to change users or roles, or to disarm a CORRUPT alarm. The WAL doesn't show
// whether etcd has refused that request.
func (d Dirs) ReadEtcdTail(after uint64) (Tail, error) {
	if err := checkStopped(d.Database()); errors.Is(err, EtcdRuns) {
		return Tail{}, err
	}
	dir := d.Folder.WAL
	if _, err := (disk.ReadOnly{}).List(dir); err != nil {
		return Tail{}, err
	}
	var reachesBack bool
	var change uint64 // the index of the first change, or 0
	w := etcdWAL{onEntry: func(index uint64, request []byte) {
		reachesBack = reachesBack || index <= after+1
		if index <= change { // a new leader's entry replaces the entries from its index on
			change = 0
		}
		if change == 0 && index > after && passesAlarm(request) {
			change = index
		}
	}}
	for _, name := range segmentsAfter(dir, max(after, 1)-1) {
		if err := w.scanFile(name); err != nil {
			return Tail{}, err
		}
	}
	if w.damaged || !reachesBack {
		return Tail{}, fmt.Errorf("%s lacks an intact WAL of etcd from entry %d on", dir, after)
	}
	last := raft.EntryID{Term: raft.Term(w.lastTerm), Index: raft.Index(w.last)}
	return Tail{Member: w.Member, Cluster: w.Cluster, Last: last, Hard: w.hard, Changed: change != 0}, nil
}

// passesAlarm reports whether a request changes users or roles, or disarms a CORRUPT alarm.
func passesAlarm(request []byte) bool {
	const alarmRequest, firstAuthRequest = 10, 1000 // fields of etcd's InternalRaftRequest
	const deactivate, corrupt = 2, 2                // values of the alarm request's fields 1 and 3
	f, _ := parseFields(request)
	alarm, _ := parseFields(f[alarmRequest].bytes)
	return writeIn(request) >= firstAuthRequest || alarm[1].number == deactivate && alarm[3].number == corrupt
}
