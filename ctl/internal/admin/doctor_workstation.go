package admin

import (
	"errors"
	"os"
	"reflect"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/server/options"
	"github.com/holdfast-db/holdfast/wal"
)

// hasDefaults reports whether the user has described no member.
func hasDefaults(set *options.Set) bool {
	defaults := options.New()
	if set.File != "" || defaults.Parse(nil, nil) != nil {
		return false
	}
	defaults.Config.Warnings = set.Config.Warnings // of unrelated variables, such as ETCD_VERSION
	return reflect.DeepEqual(set.Config, defaults.Config)
}

// hasNoMember reports whether neither the settings nor the working directory have a member.
func (d *doctor) hasNoMember() bool {
	_, err := os.Stat(d.dataDir())
	return d.defaults && errors.Is(err, os.ErrNotExist)
}

// isWorkstation reports whether the default settings describe no member of the surveyed cluster. The working directory
// can still have the data of an earlier experiment.
func (d *doctor) isWorkstation() bool {
	if !d.defaults || d.hasNoMember() {
		return d.defaults
	}
	id, err := wal.Identify(disk.ReadOnly{}, d.walDir())
	members := d.knownMembers()
	return err == nil && len(members) > 0 && !slices.ContainsFunc(members, func(m *pb.Member) bool { return m.ID == id.Member })
}

// checkMachine examines the member's settings and disk, if there is a member.
func (d *doctor) checkMachine() {
	if d.hasNoMember() {
		d.add(levelNotice, "settings", "no member settings were given, and "+d.dataDir()+" doesn't exist here, so only the cluster is examined",
			"to examine a member's machine too, run doctor there with the member's --config-file, or with its flags after \"--\"")
		return
	}
	d.checkSettings()
	d.checkDisk()
	d.checkDiskSize()
}
