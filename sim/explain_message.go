package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// frameRules explains the purpose of each kind of message.
var frameRules = map[string]rule{
	"RequestPreVote":      {"The sender asks whether the receiver would vote for it in the next term. The request changes no term, so a member that can't win does not disrupt the leader.", "thesis §9.6", "raft/vote.go"},
	"RequestPreVoteReply": {"A pre-vote is not binding. A member starts a new term only after a majority has granted it a pre-vote.", "thesis §9.6", "raft/election.go"},
	"RequestVote":         {"A candidate asks each voter for its vote in a new term, and becomes the leader if a majority grants the request.", "§5.2", "raft/vote.go"},
	"RequestVoteReply":    {"Each member has one vote per term, and a candidate needs the votes of a majority.", "§5.2", "raft/election.go"},
	"AppendEntries":       {"The leader sends its commit index and any new entries. The follower accepts them only if its log has the preceding entry.", "§5.3", "raft/append.go"},
	"AppendEntriesReply":  {"The follower reports up to which index its log matches the leader's. Raft requires these entries to be on disk first, because the leader counts them toward a majority.", "§5.3", "raft/replicate.go"},
	"Heartbeat":           {"A heartbeat resets the follower's election timer and carries a commit index. The paper uses an empty AppendEntries request for this.", "§5.2", "raft/append.go"},
	"HeartbeatReply":      {"A leader uses the responses to its heartbeats to confirm that a majority still follows it.", "thesis §6.4", "raft/heartbeat.go"},
	"TimeoutNow":          {"The leader transfers leadership: once the receiver has the whole log, the leader asks it to start an election.", "thesis §3.10", "raft/transfer.go"},
	"ReadIndex":           {"A follower has a linearizable read, and asks the leader up to which index it must apply the log first.", "thesis §6.4", "raft/read.go"},
	"ReadIndexReply":      {"The read index is the leader's commit index at a moment after the read began, when a majority still followed that leader.", "thesis §6.4", "raft/read.go"},
	"Announce":            {"The sender announces its current start, so that its peers can detect a later start from an older copy of its disk. This is an addition to Raft.", "", "raft/ext_rollback.go"},
	"Disown":              {"The sender remembers more of the receiver than the receiver's disk holds, so the receiver must stop. This is an addition to Raft.", "", "raft/ext_rollback.go"},
	"forward":             {"A member forwards client requests to the member that it knows as the leader.", "", "member/replica/forward.go"},
	"forward-reply":       {"The sender responds to forwarded client requests.", "", "member/replica/forward.go"},
}

// frame explains a message between members: why a response says what it says, what the receiver does with the message, and
// the message's fields. The explanation is the same at every moment.
func (x *explainer) frame(s Subject) (*Explanation, error) {
	i := slices.IndexFunc(x.film.Frames, func(f FilmedFrame) bool {
		return f.Sent == s.Began && f.From == s.Node && f.To == s.Peer && f.Text == s.Text && (s.Arrives == 0 || f.Arrives == s.Arrives)
	})
	if i < 0 {
		return nil, fmt.Errorf("n%d sent no such message to n%d at %s", s.Node, s.Peer, syntax.FormatSeconds(s.Began))
	}
	f, l := &x.film.Frames[i], x.letters[i]
	purpose := frameRules[f.Kind]
	e := &Explanation{Title: fmt.Sprintf("%s from n%d to n%d", f.Kind, f.From, f.To), Purpose: purpose.text, Paper: purpose.paper, Code: purpose.code}
	m := l.message()
	if m != nil {
		messageFields(e, m)
		x.cause(e, i, m)
		if m.Type == raft.RequestVoteReply && !m.Reject {
			x.forgottenVote(e, f.From, f.To, m.Term)
		}
	}
	if l.receipt == nil {
		x.undecided(e, f, l, m != nil)
		return e, nil
	}
	if wait := l.receipt.at - f.Arrives; wait >= noticeableWait {
		e.say("The message waits for %s before n%d handles it.", micros(wait), f.To)
	}
	r := reception{e, l.receipt, m}
	r.explain()
	if r.event(raft.EventVoteGranted) != nil {
		x.forgottenVote(e, f.To, f.From, m.Term)
	}
	return e, nil
}

// forgottenVote corrects the belief of a member that grants its vote, if the member has sent that term's vote to another
// candidate before.
func (x *explainer) forgottenVote(e *Explanation, voter, candidate uint8, term raft.Term) {
	for i := range x.film.Frames {
		f := &x.film.Frames[i]
		if f.From != voter || f.Kind != "RequestVoteReply" || f.Refuses {
			continue
		}
		if m := x.letters[i].message(); m == nil || m.Term != term {
			continue
		}
		if f.To != candidate {
			e.say("In fact, n%d voted for n%d in term %d, and has forgotten that vote.", voter, f.To, term)
		}
		return // the first vote of the term
	}
}

// noticeableWait is far more than a running member needs to get to a message, µs.
const noticeableWait = 10 * millisecond

// undecided explains a frame that no Raft node has handled.
func (x *explainer) undecided(e *Explanation, f *FilmedFrame, l *letter, forRaft bool) {
	switch {
	case f.Arrives < 0 && x.isCut(f):
		e.say("This message is lost: the link from n%d to n%d is cut.", f.From, f.To)
	case f.Arrives < 0:
		e.say("This message is lost.")
	case f.Kind == "damaged":
		e.say("The message is corrupted on its way. A checksum reveals the damage, and n%d discards the message.", f.To)
	case f.Arrives > x.film.Ends:
		e.say("The run ends before this message arrives.")
	case !l.arrived:
		e.say("n%d never receives this message: it is not running, or the connection has closed.", f.To)
	case forRaft:
		e.say("n%d receives this message, but its process or the run ends before it handles the message.", f.To)
	default:
		e.say("n%d receives this message.", f.To)
	}
}

// isCut reports whether a frame's link was cut when the frame was sent.
func (x *explainer) isCut(f *FilmedFrame) bool {
	for _, network := range slices.Backward(x.film.Networks) {
		if network.At <= f.Sent {
			return slices.Contains(network.Cut, [2]int{int(f.From), int(f.To)})
		}
	}
	return false
}

// cause gives the reason for the response in frame i. The reason is the sender's decision about the request.
func (x *explainer) cause(e *Explanation, i int, response *raft.Message) {
	f := &x.film.Frames[i]
	kind, isResponse := strings.CutSuffix(f.Kind, "Reply")
	if !isResponse || response.Type == raft.HeartbeatReply || response.Type == raft.AppendEntriesReply && !response.Reject {
		return
	}
	for k := i - 1; k >= 0; k-- {
		earlier, r := &x.film.Frames[k], x.letters[k].receipt
		if earlier.From != f.To || earlier.To != f.From || earlier.Kind != kind || r == nil || r.at > f.Sent {
			continue
		}
		if request := (reception{e, r, x.letters[k].message()}); request.answeredBy(response) {
			request.explainResponse(response)
			return
		}
	}
}

// messageFields lists the fields of a message.
func messageFields(e *Explanation, m *raft.Message) {
	if m.Type == raft.RequestPreVote || m.Type == raft.RequestPreVoteReply && !m.Reject {
		e.field("Proposed term", "%d", m.Term)
	} else {
		e.field("Term", "%d", m.Term)
	}
	switch m.Type {
	case raft.RequestPreVote, raft.RequestVote:
		e.field("Last entry", "%s", entryWords(m.LogEnd))
		if m.Transfer {
			e.field("Transfer", "the leader has asked for this election")
		}
	case raft.RequestPreVoteReply, raft.RequestVoteReply:
		e.field("Result", "%s", either(m.Reject, "refused", "granted"))
	case raft.AppendEntries:
		e.field("Preceding entry", "%s", entryWords(m.Prev))
		entryFields(e, m.Entries)
		e.field("Commit index", "%d", m.Commit)
	case raft.AppendEntriesReply:
		appendReplyFields(e, m)
	case raft.Heartbeat:
		e.field("Round", "%d", m.Round)
		e.field("Commit index", "%d", m.Commit)
	case raft.HeartbeatReply:
		e.field("Round", "%d", m.Round)
		if m.Reject {
			e.field("Disk", "nearly full")
		}
	case raft.ReadIndex:
		e.field("Read", "number %d of n%d", uint32(m.Read.Seq), m.Read.Node)
	case raft.ReadIndexReply:
		e.field("Read", "number %d of n%d", uint32(m.Read.Seq), m.Read.Node)
		e.field("Read index", "%s", either(m.Reject, "refused", fmt.Sprint(m.Commit)))
	}
	if m.Unsynced {
		e.field("Unsynced", "the sender's disk hangs, so the message promises nothing")
	}
}

func appendReplyFields(e *Explanation, m *raft.Message) {
	if !m.Reject {
		e.field("Result", "accepted")
		e.field("Match index", "%d", m.Match)
		return
	}
	e.field("Result", "rejected")
	e.field("Preceding entry", "%s", entryWords(m.RejectedPrev))
	if m.Hint.Index > 0 {
		e.field("Last possible match", "%s", entryWords(m.Hint))
	}
}

// The most entries of a message, and the most commands of an entry, that an explanation lists.
const (
	listedEntries  = 6
	listedCommands = 3
)

func entryFields(e *Explanation, entries []raft.Entry) {
	if len(entries) == 0 {
		e.field("Entries", "none")
	}
	for i := range entries[:min(len(entries), listedEntries)] {
		e.field(fmt.Sprintf("Entry %d of term %d", entries[i].Index, entries[i].Term), "%s", contentWords(&entries[i]))
	}
	if len(entries) > listedEntries {
		e.field("Also", "%s", entriesWords(entries[listedEntries].Index, entries[len(entries)-1].Index))
	}
}

// contentWords describes an entry's content.
func contentWords(entry *raft.Entry) string {
	switch entry.Type {
	case raft.EntryNoop:
		return "no-op"
	case raft.EntryConfig:
		config, err := raft.DecodeConfiguration(entry.Data)
		if err != nil {
			return "an invalid configuration"
		}
		return configWords(&config)
	}
	var commands []string
	for batch := state.OpenBatch(entry.Data); batch.Next(); {
		commands = append(commands, commandWords(batch.Command.Body))
	}
	if more := len(commands) - listedCommands; more > 0 {
		commands = append(commands[:listedCommands], fmt.Sprintf("%d more", more))
	}
	return either(len(commands) == 0, "no command", strings.Join(commands, "; "))
}

func commandWords(encoded []byte) string {
	short := func(text []byte) string { return shortened(string(text), 24) }
	body, _ := state.DecodeBody(encoded) // an invalid body is "a command"
	switch c := body.(type) {
	case *mvcc.PutRequest:
		return "put " + short(c.Key) + " = " + short(c.Value)
	case *mvcc.DeleteRangeRequest:
		return "delete " + either(len(c.End) > 0, "the keys from ", "") + short(c.Key)
	case *mvcc.TxnRequest:
		return "a transaction"
	case *state.CompactRequest:
		return fmt.Sprintf("compact the history before revision %d", c.Revision)
	case *state.LeaseGrantRequest:
		return fmt.Sprintf("grant a lease of %d s", c.TTL)
	case *state.LeaseRevokeRequest:
		return either(c.Expired, "end an expired lease", "revoke a lease")
	case *state.LeaseCheckpointRequest:
		return "record the remaining time of leases"
	case *state.AlarmRequest:
		return fmt.Sprintf("%s the alarm %v", either(c.Activate, "raise", "clear"), c.Kind)
	case *state.MemberAttributesRequest:
		return fmt.Sprintf("publish the client address of n%d", c.Member)
	case *state.LoginRequest:
		return "a login"
	case auth.Change:
		return "change users or permissions"
	}
	return "a command"
}

// configWords describes a configuration, as in "the configuration with the voters n1 and n2, and the learner n3".
func configWords(c *raft.Configuration) string {
	list := func(noun string, test func(raft.Member) bool) string {
		names := memberNames(c, test)
		return noun + either(len(names) > 1, "s ", " ") + enumerate(names)
	}
	text := "the configuration with the " + list("voter", isVoter)
	if c.Joint() {
		text = "the joint configuration with the " + list("old voter", isOldVoter) + ", and the " + list("new voter", isVoter)
	}
	if slices.ContainsFunc(c.Members, raft.Member.Learner) {
		text += ", and the " + list("learner", raft.Member.Learner)
	}
	return text
}

func isVoter(m raft.Member) bool    { return m.Voter }
func isOldVoter(m raft.Member) bool { return m.OldVoter }

func memberNames(c *raft.Configuration, test func(raft.Member) bool) (names []string) {
	for _, m := range c.Members {
		if test(m) {
			names = append(names, fmt.Sprintf("n%d", m.ID))
		}
	}
	return names
}

// entryWords names an entry, as in "entry 4 of term 2".
func entryWords(id raft.EntryID) string {
	if id.Index == 0 {
		return "no entry"
	}
	return fmt.Sprintf("entry %d of term %d", id.Index, id.Term)
}

// entriesWords names a range of indexes, as in "entries 4 to 6".
func entriesWords(first, last raft.Index) string {
	if first == last {
		return fmt.Sprintf("entry %d", first)
	}
	return fmt.Sprintf("entries %d to %d", first, last)
}

func either(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}
