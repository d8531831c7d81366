package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/wal"
)

// checkRecovery looks for the leftovers of a recovery, and for settings that would turn the loss of
// a disk into a second cluster. The checks work whether or not the member runs.
func (d *doctor) checkRecovery() {
	if d.config.ForceNewCluster {
		d.add(levelWarning, "settings", "--force-new-cluster is set, which is meant for a single start", advice.For(reason.ForceFlagIgnored))
	}
	if members := d.knownMembers(); len(members) > 0 && !d.describesNoMember() {
		d.checkDiskOwner(members)
		d.checkInitialCluster(members)
	}
	d.checkSetAside()
	d.checkMemberFolder()
}

func (d *doctor) checkMemberFolder() {
	notice, _ := d.dirs().FolderNotice() // checkDisk reports an unreadable directory
	if notice != "" {
		d.add(levelWarning, "disk", notice, "make sure that this is intended before you start the member")
	}
}

// checksLocally reports whether checkRecovery covers a condition that this member reports itself.
func (d *doctor) checksLocally(code reason.Code) bool {
	if code == reason.SetAsideData {
		copies, _ := setaside.List(d.dirs().Place().Files, d.config.WALDir) // checkSetAside reports the error
		return len(copies) > 0
	}
	return code == reason.ForceFlagIgnored && d.config.ForceNewCluster
}

func (d *doctor) dirs() offline.DataDirs {
	return offline.DataDirs{Data: d.dataDir(), Log: d.config.WALDir}
}

func (d *doctor) walDir() string { return d.dirs().Place().WAL }

// knownMembers returns the cluster's member list, or else the last configuration on this member's disk.
func (d *doctor) knownMembers() (members []*pb.Member) {
	for _, r := range d.rows {
		if r.Member != nil {
			members = append(members, r.Member)
		}
	}
	if members != nil {
		return members
	}
	stored, _ := wal.LastKnown(disk.ReadOnly{}, d.walDir())
	for _, m := range stored.Members {
		members = append(members, &pb.Member{ID: uint64(m.ID), PeerURLs: urlsOf(m.Address)})
	}
	return members
}

func hasPeerURL(m *pb.Member, urls []string) bool {
	return slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(urls, u) })
}

func nameOrID(m *pb.Member) string { return cmp.Or(m.Name, status.HexID(m.ID)) }

// checkDiskOwner compares the owner of the data directory with the owner of the advertised peer URLs.
func (d *doctor) checkDiskOwner(members []*pb.Member) {
	id, err := wal.Identify(disk.ReadOnly{}, d.walDir())
	if err != nil {
		return // no data, or damage that the member reports
	}
	owner := slices.IndexFunc(members, func(m *pb.Member) bool { return m.ID == id.Member })
	here := slices.IndexFunc(members, func(m *pb.Member) bool { return hasPeerURL(m, urlsOf(d.config.InitialAdvertisePeerURLs)) })
	if owner >= 0 && here >= 0 && owner != here {
		found := fmt.Sprintf("%s holds the data of member %s at %s, but the settings are those of member %s at %s",
			d.walDir(), nameOrID(members[owner]), strings.Join(members[owner].PeerURLs, ","), nameOrID(members[here]), d.config.InitialAdvertisePeerURLs)
		d.addCoded(levelProblem, "disk", reason.Condition{Code: reason.SwappedDisk, Text: found}, advice.For(reason.SwappedDisk))
	}
}

// checkInitialCluster checks the settings that take effect again if the member starts on an empty disk.
func (d *doctor) checkInitialCluster(members []*pb.Member) {
	listed := urlsOf(d.config.InitialAdvertisePeerURLs)
	for _, entry := range urlsOf(d.config.InitialCluster) {
		_, u, _ := strings.Cut(entry, "=")
		listed = append(listed, strings.TrimSpace(u))
	}
	var missing []string
	for _, m := range members {
		if !hasPeerURL(m, listed) {
			for _, u := range m.PeerURLs {
				missing = append(missing, nameOrID(m)+"="+u)
			}
		}
	}
	discovers := d.config.DiscoverySRV != "" || d.config.Discovery.Token != ""
	if len(missing) > 0 && len(members) > 1 && !discovers {
		d.add(levelWarning, "settings", "--initial-cluster lacks "+strings.Join(missing, ","),
			"list all members there: after the loss of its disk, a member asks only the listed peers, and may bootstrap a second cluster")
	}
	if d.config.InitialClusterState != "existing" {
		d.add(levelNotice, "settings", "--initial-cluster-state is new: if "+d.founders()+" start on empty disks, such as unmounted volumes, they bootstrap an empty cluster",
			"set --initial-cluster-state=existing on all members once the cluster runs")
	}
}

// founders describes the members that suffice to found a cluster.
func (d *doctor) founders() string {
	if n := d.config.BootstrapExpect; n > 0 {
		return fmt.Sprintf("%d members (--bootstrap-expect)", n)
	}
	return "all members of --initial-cluster"
}

func (d *doctor) checkSetAside() {
	dataDir, files, walDir := d.dataDir(), d.dirs().Place().Files, d.config.WALDir
	copies, err := setaside.List(files, walDir)
	if err != nil {
		d.add(levelWarning, "set-aside", err.Error(), "run doctor as the member's user")
	}
	for _, c := range copies {
		found := fmt.Sprintf("%s of old data in %s", cli.BytesText(c.Bytes), strings.Join(c.Paths, " and "))
		check, salvage := advice.ReadSetAside(files, walDir, c.Name, setaside.HasWAL)
		read := check + " shows"
		if check == "" {
			read = salvage + " saves"
		}
		d.addCoded(levelNotice, "set-aside", reason.Condition{Code: reason.SetAsideData, Text: found},
			fmt.Sprintf("%s the data. Once you know that the cluster lacks nothing: holdfast set-aside delete %s %s", read, advice.DirArgs(dataDir, walDir, ""), c.Name))
	}
}
