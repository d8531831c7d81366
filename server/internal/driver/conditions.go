package driver

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// observation is the member's status, together with the conditions that agree with that status.
type observation struct {
	api.Status
	conditions condition.Set
	walWrite   time.Duration // of the write in progress
}

func (m *Member) observe() observation {
	published := m.published.conditions.Load()
	st := m.status(published)
	walWrite := time.Duration(m.published.writeTicks.Load()) * tickInterval
	measured := condition.Measurements{
		Raft:            &st.Raft,
		Applied:         st.Applied,
		RefusedSnapshot: m.driver.noSpaceForSnapshot.Load(),
		MemoryFull:      st.MemoryFull != "",
		NameWithheld:    m.withholdsName(),
		ElectionMS:      int64(m.set.ElectionMS),
		LeaderlessMS:    st.LeaderlessMS,
		WALWriteMS:      walWrite.Milliseconds(),
	}
	return observation{st, measured.Add(published), walWrite}
}

// Condition implements condition.Member.
func (m *Member) Condition() condition.Set { return m.observe().conditions }

// Report describes this member's health for probes, metrics and tools. It reads only state that is safe for
// concurrent use, so it never waits for Raft or the disk.
func (m *Member) Report() reason.Report {
	st := m.observe()
	report := reason.Report{
		Member: optionalID(st.Member), Cluster: optionalID(st.Cluster), Lineage: optionalID(st.Lineage),
		Leader: optionalID(uint64(st.Raft.Leader)), Learner: st.Learner,
		Term: uint64(st.Raft.Term), Index: uint64(st.Raft.Commit), Applied: st.Applied, Revision: st.Revision, Bytes: st.Bytes,
		Conditions: slices.Concat(m.diskConditions(&st), m.recoveryConditions(), m.raftConditions(&st),
			memoryConditions(&st), m.bootstrapConditions(&st), m.copyConditions()),
	}
	report.OpenPeerURLs, report.LeaderChange, report.Pause = m.openPeerURLs(), m.driver.leaders.report(), m.driver.pauses.report()
	report.Space = new(m.Space())
	report.Sync, report.Commit = m.metrics.RecentSyncs.Summary(), m.metrics.RecentCommits.Summary()
	// Don't use AllAlarms: it converts alarms to etcd's kinds, which turns state.AlarmConflict into CORRUPT.
	alarms := st.Alarms
	if own := (state.Alarm{Member: st.Member, Kind: state.AlarmNoSpace}); st.DiskFull && !slices.Contains(alarms, own) {
		alarms = append(slices.Clone(alarms), own)
	}
	for _, a := range alarms {
		report.Alarms = append(report.Alarms, reason.Alarm{Code: alarmCodes[a.Kind], Member: optionalID(a.Member)})
	}
	for _, l := range m.Links() {
		report.Links = append(report.Links, reason.Link{
			UnlistedURL: unlistedURL(&st.Raft, l),
			Peer:        optionalID(uint64(l.ID)), Path: l.Path.String(), Via: optionalID(uint64(l.Via)), Error: l.LastError,
		})
		report.Measurements = append(report.Measurements, measurementOf(&l))
	}
	return report
}

func measurementOf(l *tcp.PeerStats) reason.Measurement {
	m := reason.Measurement{Peer: optionalID(uint64(l.ID)), Resets: l.Resets, ResetError: l.ResetError, KeepsResetting: l.KeepsResetting}
	if l.Connected {
		m.RoundTripSeconds = l.NetworkRoundTrip.Seconds()
	}
	if l.Resets > 0 {
		m.ResetAgeSeconds = time.Since(l.LastReset).Seconds()
	}
	return m
}

// unlistedURL returns the URL at which a connected peer was dialed, or "" if the Raft configuration lists that URL
// for the peer. It also returns "" if the peer is disconnected or is not in the configuration.
func unlistedURL(st *raft.Status, l tcp.PeerStats) string {
	if m, listed := st.Config.Config.Find(l.ID); listed && l.Connected && !slices.Contains(strings.Split(m.Address, ","), l.URL) {
		return l.URL
	}
	return ""
}

var alarmCodes = map[state.AlarmKind]reason.Code{
	state.AlarmNoSpace:  reason.AlarmNoSpace,
	state.AlarmCorrupt:  reason.AlarmCorrupt,
	state.AlarmConflict: reason.AlarmConflict,
}

func optionalID(id uint64) string {
	if id == 0 {
		return ""
	}
	return settings.Hex(id)
}

// newCondition returns a list that holds one condition (a problem in the member's health report).
func newCondition(code reason.Code, format string, args ...any) []reason.Condition {
	return []reason.Condition{{Code: code, Text: fmt.Sprintf(format, args...)}}
}

// diskConditions returns the health report's entry for a disk problem that keeps this member from making progress:
// a removed data directory, a stalled write or a full disk. It returns nil if there is no such problem.
func (m *Member) diskConditions(st *observation) []reason.Condition {
	writing := st.walWrite
	// A member that is stranded without a write in progress waits for disk space.
	among := condition.DataDirRemoved | condition.If(writing > 0, condition.Stranded) |
		condition.SlowDisk | condition.DiskFull | condition.NoSpaceForSnapshot
	var needed string
	switch st.conditions.First(among) {
	case condition.DataDirRemoved:
		return []reason.Condition{reason.Parse(st.DataDirProblem())}
	case condition.Stranded:
		return newCondition(reason.DiskStalled, "the disk hangs or is slow: a WAL write in %s has been in progress for %v; "+
			"the member can't catch up without it, and rejects requests", m.set.WALDir, writing)
	case condition.SlowDisk:
		return newCondition(reason.DiskStalled, "the disk hangs or is slow: a WAL write in %s has been in progress for %v", m.set.WALDir, writing)
	case condition.DiskFull:
		needed = "another WAL segment in " + m.set.WALDir
	case condition.NoSpaceForSnapshot:
		needed = "the leader's snapshot in " + m.set.MemberDir
	default:
		return nil
	}
	if !st.Learner && !st.Raft.Votes() {
		return newCondition(reason.NoRoomToRejoin, "the disk is full: no space for %s, so the member can't rejoin; %s", needed, freeSpaceAdvice)
	}
	return newCondition(reason.DiskFull, "the disk is full: no space for %s", needed)
}

// copyConditions returns a warning while the member lacks its second copy for want of disk space.
func (m *Member) copyConditions() []reason.Condition {
	if !m.published.secondCopyMissing.Load() {
		return nil
	}
	return newCondition(reason.NoSecondCopy, "disk space is short, so %s has only one snapshot, and no older copy to fall back to", m.set.MemberDir)
}

const freeSpaceAdvice = "free some space, or delete set-aside data with holdfast set-aside delete DIR"

// snapshotFailed is called when receiving the leader's snapshot at index has failed with err. If the cause is a
// full disk, snapshotFailed tells the replica, logs a warning and records the index. The health report then shows a full
// disk until this member has applied that index.
func (d *driver) snapshotFailed(index raft.Index, missingBytes int64, err error) {
	if !errors.Is(err, disk.ErrNoSpace) {
		return
	}
	d.post(replica.LowSpaceEvent{MissingBytes: missingBytes})
	if d.noSpaceForSnapshot.Swap(uint64(index)) != uint64(index) {
		d.log.Warn("the disk is full: no space for the leader's snapshot", "action", freeSpaceAdvice)
	}
}

// raftConditions returns the health report's entry for what this member still needs from its peers: a leader, or the
// entries to catch up. It returns nil if nothing is missing.
func (m *Member) raftConditions(st *observation) []reason.Condition {
	switch st.conditions.First(condition.NoLeader | condition.Joining | condition.CatchingUp) {
	case condition.NoLeader:
		links := m.Links()
		waits, peers := m.describeWait(st.Raft, links)
		if unconfirmed := m.unconfirmed(); unconfirmed != "" {
			return newCondition(reason.Refused, "%s (%s)", unconfirmed, strings.Join(peers, "; "))
		}
		return newCondition(m.waitCode(st.Raft, links), "%s (%s)", waits, strings.Join(peers, "; "))
	case condition.Joining:
		return newCondition(reason.Joining, "catching up before voting: entry %d of %d", st.Applied, st.Raft.Commit)
	case condition.CatchingUp:
		return newCondition(reason.CatchingUp, "catching up: entry %d of %d", st.Applied, st.Raft.Commit)
	}
	return nil
}

// bootstrapConditions returns a warning if this member bootstrapped a cluster of its own, has never had a peer, and now
// ignores an --initial-cluster that lists others. Each machine then probably serves its own data.
func (m *Member) bootstrapConditions(st *observation) []reason.Condition {
	config, roster := &st.Raft.Config.Config, m.published.roster.Load()
	alone := len(config.Members) == 1 && config.Lineage.Origin == raft.Founded && st.Cluster == settings.ClusterID([]uint64{st.Member})
	if !alone || roster == nil || len(roster.removed) > 0 || len(m.set.PeerURLs) < 2 {
		return nil
	}
	return newCondition(reason.BootstrappedAlone, "--initial-cluster lists %d members, but this member was first started alone "+
		"and is a separate cluster with its own data", len(m.set.PeerURLs))
}

// unconfirmed returns an explanation, with advice for the operator, if the connected peers can't verify that this
// process is the member it claims to be, rather than a copy running on a cloned disk. Peers normally verify that
// by dialing the member's listed peer URL. The result is "" if there is no such problem.
func (m *Member) unconfirmed() string {
	obstacle := m.driver.network.Unconfirmed()
	if obstacle == "" {
		return ""
	}
	newURL, outdated := strings.HasPrefix(obstacle, peering.NewURL), strings.HasSuffix(obstacle, peering.SawLaterState)
	switch {
	case newURL && outdated:
		return obstacle + ". Stop this process if it runs on a copy. Otherwise the member must rejoin: let all voters dial its listed peer URL"
	case newURL:
		action := "connect all voters, or restart this member"
		if strings.HasSuffix(obstacle, peering.AlsoUnconfirmed) {
			action = "vouch for all but one of the unconfirmed members, each with its own URL: restart this member"
		}
		return fmt.Sprintf("%s. Make sure that no other process runs as this member. If the data directory was copied "+
			"before the original stopped, copy it again. Then %s with --vouch-peer-url=%s", obstacle, action, m.set.AdvertisePeer[0])
	case outdated:
		return fmt.Sprintf("no peer has reached this member at its listed peer URL, and %s. Stop this process if it runs on a copy. "+
			"Otherwise the member must rejoin: make that URL reachable, or run `holdfast member update` through a member that has a quorum", obstacle)
	}
	return fmt.Sprintf("no peer has reached this member at its listed peer URL, and %s. Make that URL reachable, or start the missing voters. "+
		"If this member has moved and the others have a quorum, run `holdfast member update` through one of them. "+
		"Otherwise make sure that no copy of this member is running, and restart it with --vouch-peer-url=%s", obstacle, m.set.AdvertisePeer[0])
}

// describeWait describes what a member that is not serving yet is waiting for, and the state of its connection
// with each peer.
func (m *Member) describeWait(st raft.Status, links []tcp.PeerStats) (waits string, peers []string) {
	connected, refusing := 0, 0
	for _, l := range links {
		how := l.LastError
		switch {
		case l.Connected:
			how = "connected"
			connected++
		case l.Unconfirmed:
			how = strings.TrimSuffix("connected to a process that has moved or can't be dialed, and isn't confirmed yet: "+how, ": ")
		case how == "":
			how = "connected, but the peer doesn't count this process yet"
		case l.Refusal != nil:
			refusing++
		}
		peers = append(peers, fmt.Sprintf("%v: %s", l.ID, how))
	}
	switch missing := missingFounders(st, links); {
	case st.Leader != 0:
		return "waiting for the log that the leader sends", peers
	case len(st.Config.Config.Members) == 0:
		return "waiting for the leader of the cluster that this member joins", peers
	case refusing > 0:
		return "waiting for a leader, but other members refuse this one", peers
	case len(missing) > 0:
		return "waiting for " + m.nameFounders(missing) + ": " + m.foundersNeeded(), peers
	case connected == 0:
		return "waiting for the other members: none can be reached", peers
	}
	return "waiting for a leader: a majority of the members is needed", peers
}

func (m *Member) foundersNeeded() string {
	if n := m.set.BootstrapExpect; n > 0 {
		return fmt.Sprintf("a new cluster needs %d members of --initial-cluster, as --bootstrap-expect says", n)
	}
	return "a new cluster needs every member of --initial-cluster, unless --bootstrap-expect sets a lower number"
}

// missingFounders returns the members of a new cluster that aren't connected. It returns nil if the log has an entry.
func missingFounders(st raft.Status, links []tcp.PeerStats) (missing []raft.Member) {
	for _, l := range links {
		if founder, listed := st.Config.Config.Find(l.ID); listed && st.Last == 0 && !l.Connected {
			missing = append(missing, founder)
		}
	}
	return missing
}

// JoinFailed implements peerhttp.Member. It keeps only the reasons of members in --initial-cluster, which bounds their number.
func (m *Member) JoinFailed(name, why string) {
	if _, listed := m.set.PeerURLs[name]; listed {
		m.failedJoins.Store(name, why)
	}
}

// nameFounders formats members as --initial-cluster lists them, each with the reason of its last failed join.
func (m *Member) nameFounders(founders []raft.Member) string {
	var names []string
	for _, founder := range founders {
		text := founder.Address
		for name, urls := range m.set.PeerURLs {
			if strings.Join(urls, ",") == founder.Address {
				text = name + "=" + founder.Address
				if why, failed := m.failedJoins.Load(name); failed {
					text += fmt.Sprintf(" (its last attempt to join failed: %s)", why)
				}
			}
		}
		names = append(names, text)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// waitCode is like leaderlessCode, but doesn't take a founder's mistake for a sign of lost data. Another cluster ID
// may be a mistyped setting, and a response over HTTP a mistyped port.
func (m *Member) waitCode(st raft.Status, links []tcp.PeerStats) reason.Code {
	code := leaderlessCode(st, links)
	if (code == reason.OtherCluster || code == reason.PeersWaiting) && m.awaitsFounders() {
		return reason.AwaitingFounders
	}
	return code
}

// leaderlessCode returns the reason code that best explains why this member has no leader. It classifies the
// connection with each peer, and picks the most specific cause found.
func leaderlessCode(st raft.Status, links []tcp.PeerStats) reason.Code {
	found := map[reason.Code]bool{reason.AwaitingLeader: len(st.Config.Config.Members) == 0}
	found[reason.AwaitingFounders] = len(missingFounders(st, links)) > 0
	for _, l := range links {
		found[linkCode(l)] = true
	}
	for _, code := range []reason.Code{
		reason.PeerTLS, reason.OtherCluster, reason.PeersWaiting, reason.AwaitingLeader, reason.Refused,
		reason.AwaitingFounders, reason.NoLeader, reason.PeersUnreachable,
	} {
		if found[code] {
			return code
		}
	}
	return reason.NoLeader
}

// linkCode classifies the connection with one peer as a possible reason why this member has no leader. It has to
// match error texts, because the transport keeps only the text of a dial error. TestLeaderlessCode checks the
// matches against real errors.
func linkCode(l tcp.PeerStats) reason.Code {
	switch {
	case l.Connected:
		return reason.NoLeader
	case l.Refusal != nil && l.Refusal.Code == transport.RefusedCluster:
		return reason.OtherCluster
	case l.Refusal != nil:
		return reason.Refused
	case strings.Contains(l.LastError, "tls: "):
		return reason.PeerTLS
	case strings.Contains(l.LastError, "over HTTP"):
		return reason.PeersWaiting
	}
	return reason.PeersUnreachable
}
