package doctor

import (
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"reflect"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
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

// isWorkstation reports whether neither the settings nor an address of this machine belong to a surveyed member.
func (d *doctor) isWorkstation(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	return d.describesNoMember() && !slices.ContainsFunc(d.rows, func(r status.Row) bool { return isOnThisMachine(ctx, r.Endpoint) })
}

// isOnThisMachine reports whether an endpoint is a Unix socket, or has an address of this machine.
func isOnThisMachine(ctx context.Context, endpoint string) bool {
	if strings.HasPrefix(endpoint, "unix:") || strings.HasPrefix(endpoint, "unixs:") {
		return true
	}
	if !strings.Contains(endpoint, "://") {
		endpoint = "//" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil {
		return false
	}
	addresses, _ := net.DefaultResolver.LookupIP(ctx, "ip", u.Hostname()) // the survey reports an unknown name
	own, _ := net.InterfaceAddrs()                                        // without the list, only loopback counts
	return slices.ContainsFunc(addresses, func(ip net.IP) bool {
		return ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(own, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(ip)
		})
	})
}

// describesNoMember reports whether the default settings describe no member of the surveyed cluster. The working
// directory can still have the data of an earlier experiment.
func (d *doctor) describesNoMember() bool {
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
		d.add(levelNotice, "settings", "no member settings were given, and "+d.dataDir()+" doesn't exist here, so no member's settings or disk are examined",
			"to examine those too, run doctor on a member's machine with the member's --config-file, or with its flags after \"--\"")
		d.reportSettingsWarnings()
		return
	}
	d.checkSettings()
	d.checkDisk()
	d.checkDiskSize()
}
