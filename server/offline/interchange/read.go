package interchange

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Options are the options of [Load].
type Options struct {
	Store mvcc.Options
	// Raise, if not 0, raises the last revision by this amount and compacts there, as "etcdutl snapshot restore" does
	// with --bump-revision and --mark-compacted. Clients that have seen later revisions than the file must then reload.
	Raise int64
	// WithoutValues leaves all values empty, to examine a database that may not fit in memory.
	WithoutValues bool
}

// Report describes a database that [Load] has read.
type Report struct {
	// Version is the version of the etcd cluster, such as "3.5.0". It is empty in a file that Holdfast wrote.
	Version string
	// Bytes is the size of the content as the quota counts it, including any omitted values.
	Bytes int64
	// Adjustments has one line for each difference between the database and the content.
	Adjustments []string
}

func (r *Report) adjusted(format string, args ...any) {
	r.Adjustments = append(r.Adjustments, fmt.Sprintf(format, args...))
}

// Load returns the content of a database that etcd or Write has made. The file must not change meanwhile, and its
// SHA-256 is not verified (see Unwrap). Errors wrap ErrBadFile, or are the disk's.
func Load(path string, o Options) (*state.Import, Report, error) {
	in, report := &state.Import{}, Report{}
	err := inspectAttributed(path, func(tx *bbolt.Tx, attributions *attributionReader) (err error) {
		if tx.Bucket(bucketKey) == nil || tx.Bucket(bucketMeta) == nil {
			return fmt.Errorf("%w: no bucket \"key\" or no bucket \"meta\"", ErrBadFile)
		}
		if cluster := tx.Bucket(bucketCluster); cluster != nil {
			report.Version = string(cluster.Get(nameClusterVersion))
		}
		report.Version = cmp.Or(report.Version, string(tx.Bucket(bucketMeta).Get(nameStorageVersion)))
		for _, read := range []func(*bbolt.Tx, *state.Import, *Report) error{readLeases, readAlarms, readAuth} {
			if err := read(tx, in, &report); err != nil {
				return err
			}
		}
		in.Store, err = readKeys(tx, attributions, o, &report)
		if attributions.damaged {
			report.adjusted("times and authors: damaged, so they are unknown for some or all changes")
		}
		return err
	})
	if err != nil {
		return nil, Report{}, err
	}
	addMissingLeases(in, &report)
	report.Bytes += in.Bytes()
	return in, report, nil
}

// Read is like Load, but refuses a database that needs an adjustment.
func Read(path string, o mvcc.Options) (*state.Import, error) { return ReadRaised(path, o, 0) }

// ReadRaised is like Read, and raises the revision as Options.Raise does.
func ReadRaised(path string, o mvcc.Options, by int64) (*state.Import, error) {
	in, report, err := Load(path, Options{Store: o, Raise: by})
	if len(report.Adjustments) > 0 {
		return nil, fmt.Errorf("%w without this adjustment: %s", ErrBadFile, report.Adjustments[0])
	}
	return in, err
}

// inspect validates the pages of a database, and then calls read, which must not touch bucketAttributions.
func inspect(path string, read func(*bbolt.Tx) error) error {
	return inspectAttributed(path, func(tx *bbolt.Tx, _ *attributionReader) error { return read(tx) })
}

// inspectAttributed is inspect with a reader of bucketAttributions, whose damage is no error.
func inspectAttributed(path string, read func(*bbolt.Tx, *attributionReader) error) error {
	err := checkFile(path)
	attributions := &attributionReader{damaged: errors.Is(err, errBadAttributions)}
	if err != nil && !attributions.damaged {
		return err
	}
	// Without a timeout, bbolt waits until the etcd that uses the file has stopped.
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return fmt.Errorf("%s is locked by another program, such as etcd: %w", path, err)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadFile, err)
	}
	err = db.View(func(tx *bbolt.Tx) error {
		if !attributions.damaged {
			attributions.bucket = tx.Bucket(bucketAttributions)
		}
		return read(tx, attributions)
	})
	return errors.Join(err, db.Close())
}

func checkFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return checkPages(file, info.Size())
}

// each visits the rows of a bucket, which may be missing.
func each(tx *bbolt.Tx, bucket []byte, visit func(k, v []byte) error) error {
	b := tx.Bucket(bucket)
	if b == nil {
		return nil
	}
	return b.ForEach(visit)
}

func readLeases(tx *bbolt.Tx, in *state.Import, report *Report) error {
	return each(tx, bucketLease, func(k, v []byte) error {
		l, err := decodeLease(v)
		if err != nil {
			return fmt.Errorf("%w, in row %x", err, k)
		}
		if len(k) != 8 || binary.BigEndian.Uint64(k) != uint64(l.ID) {
			return fmt.Errorf("%w: lease %x in row %x", ErrBadFile, l.ID, k)
		}
		if ttl := max(l.TTL, l.Remaining); ttl > state.LeaseTTLMax { // etcd had no maximum at first
			report.adjusted("lease %016x: lowered its TTL of %d seconds to the maximum, %d", uint64(l.ID), ttl, int64(state.LeaseTTLMax))
			l.TTL, l.Remaining = min(l.TTL, state.LeaseTTLMax), min(l.Remaining, state.LeaseTTLMax)
		}
		in.Leases = append(in.Leases, l)
		return nil
	})
}

// addMissingLeases creates the leases that existing keys name but the database lacks. etcd keeps such keys forever, and
// still reports their lease IDs.
func addMissingLeases(in *state.Import, report *Report) {
	exists := make(map[int64]bool, len(in.Leases))
	for _, l := range in.Leases {
		exists[l.ID] = true
	}
	keys, first := map[int64]int{}, map[int64][]byte{}
	in.Store.AscendLeased(func(id int64, key []byte) bool {
		if !exists[id] {
			if keys[id]++; keys[id] == 1 {
				first[id] = key
			}
		}
		return true
	})
	for _, id := range slices.Sorted(maps.Keys(keys)) {
		in.Leases = append(in.Leases, state.Lease{ID: id, TTL: state.LeaseTTLMax})
		report.adjusted("lease %016x: missing, so its keys never expire on etcd (%d, the first is %q); created it with the maximum TTL",
			uint64(id), keys[id], first[id])
	}
}

// readAlarms raises all alarms for member 0, which stands for no member in
// particular. The members of the new cluster have new ids, and an alarm of a
// member that doesn't exist could never be disarmed.
func readAlarms(tx *bbolt.Tx, in *state.Import, report *Report) error {
	err := each(tx, bucketAlarm, func(k, _ []byte) error {
		var m pb.AlarmMember
		if err := proto.Unmarshal(k, &m); err != nil {
			return fmt.Errorf("%w: alarm %x: %w", ErrBadFile, k, err)
		}
		if m.Alarm != pb.AlarmType_NOSPACE && m.Alarm != pb.AlarmType_CORRUPT {
			report.adjusted("alarm %v of member %x: dropped, because that type has no effect", m.Alarm, m.MemberID)
			return nil
		}
		in.Alarms = append(in.Alarms, state.Alarm{Kind: state.AlarmKind(m.Alarm)})
		return nil
	})
	slices.SortFunc(in.Alarms, func(a, b state.Alarm) int { return cmp.Compare(a.Kind, b.Kind) })
	in.Alarms = slices.Compact(in.Alarms)
	return err
}
