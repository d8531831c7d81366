package status

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const ifOwnData = "; if the member's own data fills the disk, delete keys and compact, or enlarge the volume"

// EffectiveSpace returns the use of the quota. Without a health report, as from etcd, only the size and the quota are known.
func (r *Row) EffectiveSpace() reason.Space {
	if r.Space != nil {
		return *r.Space
	}
	s := reason.Space{Quota: r.quota, Used: r.DBBytes}
	if r.peerSpace != nil {
		s.History, s.Growth = min(r.peerSpace.History, s.Used), r.peerSpace.Growth
	}
	return s
}

// shareSpace completes the figures of members that don't report their history. All members have the same history.
func shareSpace(rows []Row) {
	for i := range rows {
		for _, peer := range rows {
			if peer.Space != nil && !peer.outsider && !rows[i].foreignTo(peer) {
				rows[i].peerSpace = peer.Space
			}
		}
	}
}

// spaceText says how much of the quota is in use, and how much of that is history.
func (r *Row) spaceText() string {
	s := r.EffectiveSpace()
	text := fmt.Sprintf("%s of the %s quota is used (%d%%)", cli.BytesText(s.Used), cli.BytesText(s.Quota), s.Percent())
	if r.Space != nil || r.peerSpace != nil {
		text += fmt.Sprintf(", of which %s is history", cli.BytesText(s.History))
	}
	return text
}

// noticeQuota gives a notice to the members that are near their quota, unless an alarm already refuses writes. The members
// respond at different times, so all notices have the figures of the fullest member, and are printed as one. Among equals
// the leader counts, because a follower can mistake its catching up for growth.
func noticeQuota(rows []Row) {
	var near []*Row
	for i := range rows {
		if r := &rows[i]; !r.outsider && r.EffectiveSpace().Near() && !slices.ContainsFunc(r.alarms, isNoSpace) {
			near = append(near, r)
		}
	}
	if len(near) == 0 {
		return
	}
	fullest := near[0]
	for _, r := range near {
		if more := r.EffectiveSpace().Percent() - fullest.EffectiveSpace().Percent(); more > 0 || more == 0 && r.Role == "leader" {
			fullest = r
		}
	}
	text := fullest.spaceText() + "; " + fullest.EffectiveSpace().Forecast()
	for _, r := range near {
		r.Notices = append(r.Notices, Notice{reason.Condition{Code: reason.QuotaNear, Text: text}, fullest.EffectiveSpace().Advice()})
	}
}

func isNoSpace(a reason.Alarm) bool { return a.Code == reason.AlarmNoSpace }

// judgeFull tells a used-up quota, which all members know of, from a full disk, which is the member's own affair.
func (r *Row) judgeFull(rows []Row) {
	alarm := reason.Alarm{Code: reason.AlarmNoSpace, Member: r.ID}
	quota, known := r.quota > 0 && r.DBBytes >= r.quota, false
	for _, other := range rows {
		if other.ID != r.ID && Answered(other) {
			quota, known = slices.Contains(other.alarms, alarm), true
			break
		}
	}
	if r.Reported && !r.Has(reason.DiskFull) && !r.Has(reason.DiskStalled) {
		quota = true
	}
	switch {
	case quota:
		r.Note, r.Next = "alarm NOSPACE: the cluster refuses writes", r.endNoSpace(rows)
		if r.EffectiveSpace().Quota > 0 {
			r.Note += "; " + r.spaceText()
		}
	case known:
		r.Note = "alarm NOSPACE: the member's disk is full; the other members accept writes"
		r.Next = "free space on the member's disk, and the alarm clears automatically" + ifOwnData
	default:
		r.Note = "alarm NOSPACE: the member's disk is full, or the quota was exhausted"
		r.Next = "free space on the member's disk, and the alarm clears automatically" + ifOwnData + "; if the disk has free space: holdfast alarm disarm"
	}
}

// endNoSpace is the next step for a NOSPACE alarm of the whole cluster.
func (r *Row) endNoSpace(rows []Row) string {
	switch s := r.EffectiveSpace(); {
	case s.CompactionHelps() && r.compactionDisarms(rows):
		return reason.CompactAdvice + "\nwrites then resume within seconds; " + reason.RetentionAdvice
	case s.CompactionHelps():
		return reason.CompactAdvice + "\nthen allow writes again: holdfast alarm disarm\n" + reason.RetentionAdvice
	case s.Quota > 0 && s.Percent() < 90:
		return "the data fits: holdfast alarm disarm"
	}
	return advice.For(reason.AlarmNoSpace)
}

// compactionDisarms reports whether all NOSPACE alarms end by themselves after a compaction. A member disarms only its
// own alarm, so the alarm of a member that is down or removed stays, and so does an alarm for member 0.
func (r *Row) compactionDisarms(rows []Row) bool {
	for _, a := range r.alarms {
		disarms := func(owner Row) bool {
			works := Answered(owner) && owner.readErr == nil && !owner.Has(reason.NoLeader)
			return owner.ID == a.Member && works && r.EffectiveSpace().Compacted().Used < owner.EffectiveSpace().DisarmBelow
		}
		if isNoSpace(a) && !slices.ContainsFunc(rows, disarms) {
			return false
		}
	}
	return true
}
