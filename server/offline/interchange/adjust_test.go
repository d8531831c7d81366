package interchange

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// keyRow is a row of the bucket "key". Version 0 is a tombstone. The value of a put is its main revision.
type keyRow struct {
	key                          string
	main, version, create, lease int64
}

func marshal(t *testing.T, m proto.Message) []byte {
	t.Helper()
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func draftKeys(t *testing.T, compacted int64, rows []keyRow) string {
	return draft(t, func(put func(_, _, _ []byte)) {
		put(bucketMeta, nameFinished, appendRevision(nil, mvcc.Revision{Main: compacted}, false))
		subs := map[int64]int64{}
		for _, r := range rows {
			kv := &mvccpb.KeyValue{Key: []byte(r.key)}
			if r.version > 0 {
				kv.Value, kv.ModRevision, kv.Version, kv.CreateRevision, kv.Lease = fmt.Append(nil, r.main), r.main, r.version, r.create, r.lease
			}
			put(bucketKey, appendRevision(nil, mvcc.Revision{Main: r.main, Sub: subs[r.main]}, r.version == 0), marshal(t, kv))
			subs[r.main]++
		}
	})
}

// restart passes imported content through a snapshot, with all its checks, as a member's first start does.
func restart(in *state.Import) (*state.State, error) {
	s, err := in.Begin(1, 1, nil)
	if err != nil {
		return nil, err
	}
	exporter, loader := s.Export(), state.NewLoader(state.Options{})
	for {
		section, record, ok := exporter.Next(nil)
		if !ok {
			return loader.Finish()
		}
		if err := loader.Add(section, record); err != nil {
			return nil, err
		}
	}
}

// servesRows checks that a restarted store returns what etcd returns for the rows: at each retained revision, a key's
// newest row. Superseded rows may have other numbers, and copies may stand for lost rows of an existing key.
func servesRows(in *state.Import, compacted int64, rows []keyRow) error {
	s, err := restart(in)
	if err != nil {
		return err
	}
	last := max(compacted, rows[len(rows)-1].main)
	for revision := max(compacted, 1); revision <= last; revision++ {
		newest := map[string]keyRow{}
		for _, r := range rows {
			if r.main <= revision {
				newest[r.key] = r
			}
		}
		for key, r := range newest {
			got, err := s.Store().Range(&mvcc.RangeRequest{Key: []byte(key), Revision: revision})
			if err != nil {
				return err
			}
			final := rows[len(rows)-1-slices.IndexFunc(reversed(rows), func(r keyRow) bool { return r.key == key })]
			if final.version > 0 && final.create <= revision && (r.main < final.create || r.version == 0) {
				continue // the row that created the key is lost
			}
			var kv, want keyRow
			if len(got.KVs) > 0 {
				g := got.KVs[0]
				kv = keyRow{string(g.Value), g.ModRevision, g.Version, g.CreateRevision, g.Lease}
			}
			if r.version > 0 {
				want = keyRow{fmt.Sprint(r.main), r.main, r.version, r.create, r.lease}
			}
			if revision < last && r != final {
				want.version, want.create = kv.version, kv.create
			}
			if kv != want {
				return fmt.Errorf("key %s at revision %d is %+v, want %+v", key, revision, kv, want)
			}
		}
	}
	return nil
}

func reversed(rows []keyRow) []keyRow {
	rows = slices.Clone(rows)
	slices.Reverse(rows)
	return rows
}

func TestIrregularHistoriesAreAdjusted(t *testing.T) {
	for name, tt := range map[string]struct {
		compacted int64
		rows      []keyRow
		lists     string
	}{
		"recreated in the compacted revision": {3, []keyRow{{"a", 3, 0, 0, 0}, {"b", 3, 1, 3, 0}, {"a", 4, 2, 3, 0}}, "versions before 2 are lost"},
		"and compacted again":                 {5, []keyRow{{"b", 3, 1, 3, 0}, {"a", 7, 2, 3, 0}, {"a", 8, 3, 3, 0}}, "versions before 2 are lost"},
		"and deleted":                         {3, []keyRow{{"a", 3, 0, 0, 0}, {"a", 4, 0, 0, 0}}, "follows no put"},
		"and written after a restart":         {3, []keyRow{{"a", 3, 0, 0, 0}, {"a", 4, 2, 3, 0}, {"a", 5, 2, 4, 0}}, "now has version 1"},
		"counted again after a restart":       {9, []keyRow{{"a", 2, 1, 2, 0}, {"a", 9, 7, 2, 0}, {"a", 10, 3, 2, 0}}, "now has version 2"},
		"created over a resurrected row":      {5, []keyRow{{"a", 2, 1, 2, 0}, {"a", 7, 1, 7, 0}, {"b", 7, 1, 7, 0}}, "added the delete"},
		"a gap in the versions":               {0, []keyRow{{"a", 2, 1, 2, 0}, {"a", 5, 3, 2, 0}}, "versions before 2 are lost"},
		"a missing lease":                     {0, []keyRow{{"a", 2, 1, 2, 7}, {"b", 3, 1, 3, 7}}, `lease 0000000000000007: missing`},
	} {
		t.Run(name, func(t *testing.T) {
			path := draftKeys(t, tt.compacted, tt.rows)
			in, report, err := Load(path, Options{})
			if err != nil {
				t.Fatal(err)
			}
			if listed := strings.Join(report.Adjustments, "\n"); !strings.Contains(listed, tt.lists) {
				t.Errorf("adjustments %q, want %q", listed, tt.lists)
			}
			if _, rehearsed, err := Load(path, Options{WithoutValues: true}); err != nil || fmt.Sprint(rehearsed) != fmt.Sprint(report) {
				t.Errorf("without values: %+v, %v; want %+v", rehearsed, err, report)
			}
			if err := servesRows(in, tt.compacted, tt.rows); err != nil {
				t.Error(err)
			}
			if _, err := Read(path, mvcc.Options{}); !errors.Is(err, ErrBadFile) {
				t.Errorf("Read, which can't list adjustments, returns %v; want ErrBadFile", err)
			}
		})
	}
}

// Whatever the numbers in the rows, the import keeps what etcd returns, or names a way that works.
func TestAnyHistoryIsKeptOrRefused(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		var rows []keyRow
		for main := int64(2); main < 9; main += rapid.Int64Range(0, 2).Draw(r, "step") {
			row := keyRow{key: rapid.SampledFrom([]string{"a", "b"}).Draw(r, "key"), main: main, version: rapid.Int64Range(0, 4).Draw(r, "version")}
			if row.version > 0 {
				row.create, row.lease = main, int64(len(rows))
			}
			if row.version > 1 {
				row.create = rapid.Int64Range(2, main).Draw(r, "create")
			}
			if rows = append(rows, row); len(rows) == 10 {
				break
			}
		}
		compacted := rapid.Int64Range(0, 6).Draw(r, "compacted")
		path := draftKeys(t, compacted, rows)
		in, _, err := Load(path, Options{Store: mvcc.Options{ChunkBytes: 4 << 10}})
		if err != nil && strings.Contains(err.Error(), "--bump-revision=1") {
			compacted = max(compacted, rows[len(rows)-1].main) + 1
			in, _, err = Load(path, Options{Raise: 1})
		}
		if err == nil {
			err = servesRows(in, compacted, rows)
		}
		if err != nil {
			r.Fatalf("%+v, compacted at %d: %v", rows, compacted, err)
		}
	})
}

func TestAuthRowsAreAdjusted(t *testing.T) {
	long, notUTF8 := strings.Repeat("n", auth.NameBytesMax+1), "\xff"
	path := draft(t, func(put func(_, _, _ []byte)) {
		role := func(name string, permissions ...*authpb.Permission) {
			put(bucketRoles, []byte(name), marshal(t, &authpb.Role{Name: []byte(name), KeyPermission: permissions}))
		}
		user := func(name string, roles ...string) {
			row := marshal(t, &authpb.User{Name: []byte(name)})
			for _, r := range roles {
				row = protowire.AppendString(protowire.AppendTag(row, userFieldRoles, protowire.BytesType), r)
			}
			put(bucketUsers, []byte(name), row)
		}
		put(bucketAuth, nameAuthEnabled, []byte{1})
		role("old", &authpb.Permission{RangeEnd: []byte{0}}, &authpb.Permission{Key: []byte("a")}, &authpb.Permission{Key: []byte("b"), RangeEnd: []byte("b")},
			&authpb.Permission{Key: []byte("d"), RangeEnd: []byte("c")}, &authpb.Permission{PermType: 256, Key: []byte("e")})
		role(long, &authpb.Permission{Key: []byte("f")})
		role(notUTF8, &authpb.Permission{Key: []byte("g")})
		user("root", "root")
		user("app", "gone", long, "old", notUTF8)
		user(long)
	})
	in, report, err := Load(path, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Adjustments) != 8 {
		t.Errorf("adjustments %q, want four permissions, three names and one missing role", report.Adjustments)
	}
	s, err := restart(in)
	if err != nil {
		t.Fatal(err)
	}
	var readable string
	for _, key := range "abcdefgh" {
		if s.View().Auth().Keys(auth.Caller{Name: "app", Revision: 1}, auth.Read, []byte(string(key)), nil) == nil {
			readable += string(key)
		}
	}
	if readable != "afg" {
		t.Errorf("the user may read the keys %q, want afg", readable)
	}
	if err := Write(path+".again", s.View(), nil); err != nil {
		t.Errorf("no backup is possible: %v", err)
	}
}

func TestLeasesAndAlarmsAreAdjusted(t *testing.T) {
	in, report, err := Load(draft(t, func(put func(_, _, _ []byte)) {
		put(bucketLease, binary.BigEndian.AppendUint64(nil, 7), appendLease(nil, state.Lease{ID: 7, TTL: 1 << 62}))
		put(bucketAlarm, []byte{0x08, 1}, nil)
		put(bucketAlarm, []byte{0x08, 1, 0x10, 1}, nil)
		put(bucketAlarm, []byte{0x08, 1, 0x10, 3}, nil)
	}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Adjustments) != 3 {
		t.Errorf("adjustments %q, want one lease and two alarms", report.Adjustments)
	}
	if want := []state.Lease{{ID: 7, TTL: state.LeaseTTLMax}}; !slices.Equal(in.Leases, want) {
		t.Errorf("leases %v, want %v", in.Leases, want)
	}
	if want := []state.Alarm{{Kind: state.AlarmNoSpace}}; !slices.Equal(in.Alarms, want) {
		t.Errorf("alarms %v, want %v", in.Alarms, want)
	}
}

func TestDamageIsRefusedWithRowAndAction(t *testing.T) {
	for _, tt := range []struct {
		rows   []keyRow
		action string
	}{
		{[]keyRow{{"a", 2, 1 << 40, 2, 0}}, "--bump-revision=1 --mark-compacted"},
		{[]keyRow{{"a", 2, 1, 2, 0}, {"a", 3, 0, 0, 0}, {"a", 4, 2, 2, 0}}, "--bump-revision=1 --mark-compacted"},
		{[]keyRow{{"a", 2, 2, 9, 0}}, "delete the key on etcd"},
	} {
		_, _, err := Load(draftKeys(t, 0, tt.rows), Options{})
		if text := fmt.Sprint(err); !errors.Is(err, ErrBadFile) || !strings.Contains(text, `key "a"`) || !strings.Contains(text, tt.action) {
			t.Errorf("%v: %v; want ErrBadFile with the key and %q", tt.rows, err, tt.action)
		}
	}
}
