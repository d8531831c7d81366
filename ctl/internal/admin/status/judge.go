package status

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// behindMax is how many entries a member may lack. Members are asked at slightly different times, and in a busy cluster
// thousands are written meanwhile.
const behindMax = 5000

// startMember names the command of the package. Other installations have their own.
const startMember = "start the member (systemctl start holdfast)"

// judge gives each member its state, and the next step if it has a problem.
func judge(rows []Row) {
	shareSpace(rows)
	majority := HasMajority(rows)
	for i := range rows {
		r := &rows[i]
		r.State = "ok"
		switch {
		case r.judgeIdentity(rows):
		case r.judgeFormat(FormatOf(rows)):
		case Answered(*r):
			r.judgeServing(rows, majority)
		default:
			r.judgeSilent(rows, majority && hasQuorum(rows))
		}
		r.Note = namePeers(r.Note, rows)
		if conflict := timingConflict(rows); conflict != "" && majority && (r.State == "leaderless" || r.State == "stalled") {
			r.Next = conflict + "; " + timingAdvice + "\n" + r.Next
		}
		for _, c := range r.conditions {
			// A member that is ok may still report a code of a later version.
			if c.Code.Warning() || r.State == "ok" && c.Code != reason.CatchingUp {
				r.Notices = append(r.Notices, Notice{c, advice.For(c.Code)})
			}
		}
	}
	noticeQuota(rows)
	noticeSlowDisks(rows)
}

// set gives the row a state, and the advice for the condition that causes the state.
func (r *Row) set(state string, c reason.Condition) {
	r.State, r.Reason, r.Note, r.Next = state, c.Code, c.Text, advice.For(c.Code)
}

// setIf calls set with the member's first condition that has one of the codes, if there is one.
func (r *Row) setIf(state string, codes ...reason.Code) bool {
	i := slices.IndexFunc(r.conditions, func(c reason.Condition) bool { return slices.Contains(codes, c.Code) })
	if i >= 0 {
		r.set(state, r.conditions[i])
	}
	return i >= 0
}

// judgeServing is about a member that accepts client requests.
func (r *Row) judgeServing(rows []Row, majority bool) {
	newest := uint64(0)
	for _, other := range rows {
		if other.LeaderID == r.LeaderID && !r.foreignTo(other) {
			newest = max(newest, other.Applied)
		}
	}
	switch {
	case r.setIf("damaged", reason.DataDirRemoved):
	case r.setIf("full", reason.NoRoomToRejoin):
	case r.hasAlarm(reason.AlarmCorrupt) && !r.Has(reason.Joining):
		r.set("damaged", reason.Condition{Code: reason.AlarmCorrupt, Text: "alarm CORRUPT"})
		r.Next = r.replaceDamaged(rows)
	case r.Has(reason.NoLeader):
		r.judgeLeaderless(rows, majority)
	case r.hasAlarm(reason.AlarmNoSpace):
		r.State, r.Reason = "full", reason.AlarmNoSpace
		r.judgeFull(rows)
	case r.setIf("full", reason.DiskFull):
	case r.setIf("full", reason.MemoryFull):
	case r.readErr != nil:
		r.judgeStalled()
	case r.setIf("joining", reason.Joining):
	case r.judgeClusterAlarm(rows):
	case r.setIf("behind", reason.DiskStalled): // the member serves from memory, but completes no quorum
	case newest > r.Applied+behindMax:
		r.set("behind", reason.Condition{Code: reason.CatchingUp, Text: fmt.Sprintf("%d entries behind", newest-r.Applied)})
		r.Next = "the member catches up automatically; if the lag persists, its disk or network is too slow"
	}
}

// replaceDamaged is the next step for a member with a CORRUPT alarm. The member can rejoin only if
// the others have a quorum without it.
func (r *Row) replaceDamaged(rows []Row) string {
	replace := fmt.Sprintf("stop the member, run holdfast member replace %s, then holdfast alarm disarm", cli.Quoted(r.Label()))
	self := Voters([]Row{*r}, true)
	switch all := Voters(rows, false); {
	case Voters(rows, true)-self > all/2:
		return "the member's data differs from its peers': " + replace
	case all-self > all/2:
		return "the member's data differs from its peers': first start the other members, which need a quorum without it; then " + replace
	case all > 1:
		return fmt.Sprintf("the member's data differs from its peer's, which has no quorum without it: run holdfast member remove %s, then holdfast alarm disarm; keep its data, and add the member again with a new data directory", cli.Quoted(r.Label()))
	}
	return "no other voter has the data: restore a backup (holdfast restore --help), or run holdfast alarm disarm to continue with this data"
}

// judgeStalled is about a member that has a leader, but can't complete a linearizable read.
func (r *Row) judgeStalled() {
	r.State, r.Note = "stalled", "a linearizable read fails: "+r.readErr.Error()
	r.Next = "check that this member and the leader can reach each other's peer URLs, and that the leader's disk responds"
	if cause, found := reason.FirstProblem(r.conditions); found && cause.Code != "" {
		r.Reason, r.Next = cause.Code, advice.For(cause.Code)
		// The text of a stalled disk has a duration, which differs between two reports.
		if !strings.Contains(r.Note, cause.Text) && (cause.Code != reason.DiskStalled || conditionOf(r.Note).Code != cause.Code) {
			r.Note += "; " + cause.Text
		}
	}
}

// hasQuorum reports whether some member can commit a command, such as a membership change. A
// majority that responds may still have no leader.
func hasQuorum(rows []Row) bool {
	return slices.ContainsFunc(rows, func(r Row) bool {
		return Answered(r) && !r.outsider && !r.Has(reason.NoLeader) && !memoryOnly(r) && r.readErr == nil
	})
}

func (r *Row) judgeLeaderless(rows []Row, majority bool) {
	cause, _ := reason.FirstProblem(r.conditions)
	r.set("leaderless", cause)
	if !strings.Contains(r.Note, "no leader") {
		r.Note = "no leader: " + r.Note
	}
	if cause.Code == reason.NoLeader || cause.Code == reason.PeersUnreachable {
		r.Next = r.findLeader(rows, majority)
	}
}

// judgeClusterAlarm shows an alarm that no other row shows: a conflict, or the alarm of a member
// that is down, was removed, or existed only in the cluster that a backup came from.
func (r *Row) judgeClusterAlarm(rows []Row) bool {
	for _, a := range r.alarms {
		owner := "the whole cluster"
		if a.Member != "" {
			owner = "member " + a.Member
		}
		if i := slices.IndexFunc(rows, func(o Row) bool { return o.ID == a.Member && o.ID != "" }); i >= 0 {
			if a.Code != reason.AlarmConflict && Answered(rows[i]) && rows[i].hasAlarm(a.Code) && !rows[i].Has(reason.Joining) {
				continue
			}
			owner = rows[i].Label()
		}
		r.set("alarm", reason.Condition{Code: a.Code, Text: fmt.Sprintf("%s was raised for %s%s", alarmName(a.Code), owner, alarmEffects[a.Code])})
		if isNoSpace(a) {
			r.Next = r.endNoSpace(rows)
		}
		return true
	}
	return false
}

// HasMajority reports whether enough voters answer, to this command or to a member's linearizable read. One that was added and never started doesn't vote, one that is missing
// since the cluster's beginning does, and the list shows no difference: then a leader that somebody knows is the proof.
func HasMajority(rows []Row) bool {
	if Voters(rows, true) >= Voters(rows, false)/2+1 || slices.ContainsFunc(rows, func(r Row) bool { return r.readPassed && !r.outsider }) {
		return true
	}
	return someNeverStarted(rows) && slices.ContainsFunc(rows, func(r Row) bool { return r.LeaderID != "" && !r.outsider })
}

func someNeverStarted(rows []Row) bool {
	return slices.ContainsFunc(rows, func(r Row) bool { return r.Problem == errNotStarted || r.Problem == errOtherData })
}

// findLeader is the next step for a member that answers and knows no leader.
func (r *Row) findLeader(rows []Row, majority bool) string {
	all := Voters(rows, false)
	switch {
	case !majority && slices.ContainsFunc(rows, memoryOnly):
		return "members whose data directory was removed don't vote: start any stopped member; if no leader follows, back up and restore as advised for those members"
	case r.Member == nil:
		return "start the other members; if they are running, check that they can reach each other's peer URLs"
	case majority && slices.ContainsFunc(rows, func(other Row) bool { return other.LeaderID != "" }) && hasQuorum(rows):
		return "the others have a leader; if this persists, check that this member and the others can reach each other's peer URLs"
	case majority:
		return "an election takes seconds; if this persists, check that the members can reach each other's peer URLs"
	case someNeverStarted(rows):
		return "too few members respond: start the others, beginning with those that have run in this cluster before"
	default:
		return fmt.Sprintf("%d of %d voters respond, but a quorum needs %d: start the others", Voters(rows, true), all, all/2+1)
	}
}

// judgeSilent is about a member that doesn't answer.
func (r *Row) judgeSilent(rows []Row, quorum bool) {
	r.State, r.Note = "away", strings.ReplaceAll(r.Problem.Error(), "\n", "; ")
	answer := conn.AnswerError{}
	cause, waits := reason.FirstProblem(r.conditions)
	waits = waits && errors.Is(r.Problem, conn.ErrSilent)
	name := r.Label()
	switch {
	case r.Connections.Reached && r.silentWithoutReason():
		r.set("waiting", reason.Condition{Code: reason.ConnectionLimit, Text: r.Connections.String()})
	case r.Member == nil && r.outsider && !waits:
		r.State, r.Next = "unlisted", "no member advertises this endpoint: correct --endpoints"
		if someNeverStarted(rows) {
			r.Next = "start the new members: a member advertises its endpoint only after it has started. If this endpoint belongs to none of them, correct --endpoints"
		}
	case errors.As(r.Problem, &answer) && answer.Next != "":
		r.Next = answer.Next
	case errors.As(r.Problem, &answer) && r.Member != nil && slices.ContainsFunc(rows, Answered):
		r.Next = "the same flags work for other members: correct this member's certificates or --advertise-client-urls"
	case errors.As(r.Problem, &answer):
		r.Next = "correct this command's flags"
	case r.Problem == errNotStarted:
		r.State, r.Next = "new", r.startNew(rows, quorum)
	case r.Problem == errOtherData:
		r.State, r.Reason = "waiting", reason.OtherCluster
		r.Next = advice.For(reason.OtherCluster)
		if recovered(rows) {
			r.Next = "stop the member, and on its machine run " + advice.SetAside
		}
	case waits:
		r.set("waiting", cause)
		if cause.Code == reason.Rejoining && quorum {
			r.Next = "wait: rejoining takes seconds. If this persists, check the member's log"
		}
		if cause.Code == reason.StateDiverged && !quorum {
			r.Next = "test that machine's memory, and start the other members: this member can be replaced only while they have a quorum"
		}
	case errors.Is(r.Problem, conn.ErrSilent):
		r.State, r.Next = "waiting", "check the member's log for the cause (journalctl -u holdfast)"
	case r.Member == nil:
		r.Next = startMember + ", or correct --endpoints"
	case quorum && slices.ContainsFunc(rows, r.linkedWith):
		r.outOfReach = true
		r.Next = "the member is connected to its peers, so it runs: add an address at which this machine reaches it to --endpoints, or correct its --advertise-client-urls"
	case !quorum:
		r.Next = startMember + ": the cluster is unavailable without a quorum\nif too many machines or disks are lost: see holdfast recover --help"
	default:
		r.Next = startMember + "\nif its machine or disk is lost: holdfast member replace " + cli.Quoted(name)
	}
}

// linkedWith reports whether another member has a direct connection to this member.
func (r *Row) linkedWith(other Row) bool {
	return !other.outsider && slices.ContainsFunc(other.Links, func(l reason.Link) bool { return l.Peer == r.ID && l.Path == "direct" })
}

// Answered reports whether the member has responded.
func Answered(r Row) bool { return r.Role != UnreachableRole }

func memoryOnly(r Row) bool { return r.Has(reason.DataDirRemoved) }

// Label returns the name by which an operator knows the member.
func (r *Row) Label() string {
	switch {
	case r.Name != "":
		return cli.Visible(r.Name)
	case r.ID != "":
		return cli.Visible(r.ID)
	}
	return cli.Visible(r.Endpoint)
}

// Voters counts the members that vote, or those of them that answer.
func Voters(rows []Row, answering bool) (n int) {
	for _, r := range rows {
		learner := r.Role == "learner" || r.Member != nil && r.Member.IsLearner
		unlisted := r.outsider && r.Member == nil
		if !learner && !unlisted && (!answering || Answered(r) && !r.outsider && !memoryOnly(r)) {
			n++
		}
	}
	return n
}
