package lab

import "slices"

// Code of testdata/paperraft that several solutions edit.
const (
	appendFollows   = "n.follow(from)\n\tif m.PrevIndex"
	snapshotFollows = "n.follow(from)\n\tif m.Index"
	staleSnapshot   = "if m.Term < n.term {\n\t\tn.sendDurable(from, reply)\n\t\treturn\n\t}\n\t" + snapshotFollows
	keepsSuffix     = "m.Index <= n.last() && n.termAt(m.Index) == m.LastTerm"
	saveCheckpoint  = "n.written = n.host.Replace(checkpoint{hardState{n.term, n.vote}, n.snapIndex, n.snapTerm, n.snap, n.log})"
	saveSuffix      = "n.written = n.host.Write(appended{i, m.Entries[k:]})"
	pipelines       = "n.next[p] = end + 1"
	skipsSnapshot   = "n.next[p] = n.snapIndex + 1"
	releaseHeld     = "n.host.Send(n.outbox[0].to, n.outbox[0].msg)"
	spareFields     = "type Node struct {"
)

// windowOf256 limits the unacknowledged messages to each follower. Only an acknowledgement or a rejection reopens the window.
var windowOf256 = []string{
	spareFields, spareFields + "\ninflight map[ID][]uint64", "n.marks = nil", "n.marks, n.inflight = nil, map[ID][]uint64{}",
	"end := min(n.last(), prev+maxBatch)", `if at := max(n.match[p], n.snapIndex); len(n.inflight[p]) >= 256 {
			n.host.Send(p, AppendEntries{n.term, at, n.termAt(at), nil, n.commit, n.round})
			return
		}
		end := min(n.last(), prev+maxBatch)
		if end > prev { n.inflight[p] = append(n.inflight[p], end) }`,
	"if n.next[from] <= n.last() {", `n.inflight[from] = slices.DeleteFunc(n.inflight[from], func(i uint64) bool { return i <= m.Match })
		if n.next[from] <= n.last() && len(n.inflight[from]) < 256 {`,
	"n.next[from] = next", "n.next[from], n.inflight[from] = next, nil",
}

// twoRecords writes the term and then the vote, so a power cut can leave the vote of an earlier term in a new term.
var twoRecords = []string{
	"n.written = n.host.Write(hardState{n.term, n.vote})", "n.host.Write(n.term); n.written = n.host.Write(n.vote)",
	"case hardState:", "case uint64:\nn.term = r\ncase ID:\nn.vote = r\ncase hardState:",
}

var paperDesigns = []variant{
	edit("pipelining, backtracking by terms, and read indexes"),
	withFollowerReads("reads at followers"),
	edit("a window that each heartbeat reopens, and the term and the vote in two records", slices.Concat(windowOf256, twoRecords, []string{"n.beat = 0", "n.beat = 0\nclear(n.inflight)"})...),
	edit("no pipelining, and no refusals of votes", pipelines, "", skipsSnapshot, "", "if n.next[from] <= n.last() {", "if moved && n.next[from] <= n.last() {",
		"if m.Success {", "if moved := m.Match > n.match[from]; m.Success {", "n.sendDurable(from, VoteReply{n.term, grant})", "if grant { n.sendDurable(from, VoteReply{n.term, true}) }"),
	edit("one record for each entry, and early refusals", saveSuffix, "n.host.Write(appended{i, nil})\nfor j, e := range m.Entries[k:] { n.written = n.host.Write(appended{i + uint64(j), []Entry{e}}) }",
		"n.last() + 1\n\t\tn.sendDurable(", "n.last() + 1\nn.host.Send("),
}

// accidents maps the words that a grade must have to solutions that break a rule of the simulator.
var accidents = map[string]variant{
	"global variable votes": edit("one-vote: all members share their votes", "const maxBatch", "var votes = map[ID]bool{}\nconst maxBatch", "n.votes = ", "votes = ", "n.votes[", "votes[", "(n.votes)", "(votes)"),
	"calls time.Now": edit("first-leader: the real clock", `"slices"`, `"slices"; "time"`, spareFields, spareFields+"\nheard time.Time", "n.elapsed = 0", "n.heard = time.Now()",
		"n.elapsed++; n.elapsed >= n.timeout", "time.Since(n.heard) >= time.Duration(n.timeout)*n.cfg.Tick"),
	"View leaves Vote 0": edit("durable-vote: no vote in the view", ", Vote: n.vote", ""),
}

// paperMistakes are edits of testdata/paperraft. A check that doesn't depend on the seed must catch each of them.
var paperMistakes = []variant{
	// Terms and timers
	edit("rejecting-follower: a rejection doesn't reset the timer", appendFollows, "n.role, n.leader = consensus.Follower, from\nif m.PrevIndex", "lastNew := ", "n.resetTimer()\nlastNew := "),
	edit("rejecting-follower: only a heartbeat resets the timer", appendFollows, "if n.role = consensus.Follower; len(m.Entries) == 0 { n.resetTimer() }\nif m.PrevIndex", pipelines, ""),
	edit("snapshot-heartbeat: a snapshot doesn't reset the timer", snapshotFollows, "n.role = consensus.Follower\nif m.Index", pipelines, "", skipsSnapshot, ""),
	edit("slow-snapshot: the same, with pipelining", snapshotFollows, "if m.Index"),
	edit("hasty-candidate: a client's request resets the timer", "Command) bool {", "Command) bool {\nn.resetTimer()"),
	edit("newer-term: the term of a refusal is ignored", "case VoteReply:\n\t\tn.observe(m.Term)", "case VoteReply:"),
	edit("stale-candidate: a vote for an earlier term", "grant := m.Term == n.term && ", "grant := "),
	edit("outdated-rival: a refused candidate's term is ignored", "case RequestVote:", "case RequestVote:\nif m.LastIndex < n.last() && m.LastTerm <= n.termAt(n.last()) { return }"),
	edit("outdated-rival: a deposed leader has no timer", "consensus.Leader {\n\t\t\tn.resetTimer()", "consensus.Leader {\nn.timeout = 1 << 30"),
	edit("refused-candidate: one refusal ends a campaign", "case VoteReply:", "case VoteReply:\nif !m.Granted && n.role == consensus.Candidate { n.role = consensus.Follower }"),
	edit("refused-candidate: a vote request of the same term deposes", "case RequestVote:", "case RequestVote:\nif m.Term == n.term && n.role == consensus.Leader { n.follow(0) }"),
	edit("stale-heartbeats: a candidate follows a deposed leader", "case AppendEntries:", "case AppendEntries:\nif n.role == consensus.Candidate { n.role = consensus.Follower }"),
	edit("stale-snapshot: a snapshot's term is not checked", staleSnapshot, snapshotFollows),
	edit("snapshot-term: a snapshot's newer term is ignored", "case InstallSnapshot:\n\t\tn.observe(m.Term)", "case InstallSnapshot:", pipelines, "", skipsSnapshot, ""),
	edit("idle-restart: a follower counts votes", "n.role == consensus.Candidate && m.Term", "n.role != consensus.Leader && m.Term", "n.host, n.cfg = host, config", "n.host, n.cfg, n.votes = host, config, map[ID]bool{}"),

	// Replication
	unsafe("stale-commit: a deposed leader's commit index counts", "case AppendEntries:", "case AppendEntries:\nif m.Term < n.term { n.commitTo(min(m.Commit, n.last())) }"),
	unsafe("figure-7: a rejected message commits", "reply.ConflictIndex = n.last() + 1", "reply.ConflictIndex = n.last() + 1\nn.commitTo(min(m.Commit, n.last()))"),
	edit("figure-7: a rejection's hint counts as a match", "next := m.ConflictIndex", "next := m.ConflictIndex\nn.match[from] = max(n.match[from], min(next-1, n.last()))"),
	unsafe("first-conflict: conflicting entries are overwritten without truncation", "n.log = append(n.log[:i-n.snapIndex-1], m.Entries[k:]...)", "n.log = append(n.log, m.Entries[k+copy(n.log[i-n.snapIndex-1:], m.Entries[k:]):]...)"),
	edit("first-conflict: backtracking stops above the first entry", "next = max(next, n.match[from]+1)", "if next = max(next, n.match[from]+1); m.ConflictTerm != 0 { next = max(next, 2) }"),
	edit("lost-replies: a heartbeat gets no acknowledgement", "reply.Success, reply.Match = true, lastNew", "if len(m.Entries) == 0 { lastNew = 0 }\nreply.Success, reply.Match = true, lastNew"),
	edit("lost-replies: a full window stops the heartbeats", "prev := n.next[p] - 1", "prev := n.next[p] - 1\nif n.match[p] > 0 && prev > n.match[p]+64 { return }"),
	unsafe("figure-7: a deposed leader handles acknowledgements", "n.role != consensus.Leader || m.ReqTerm != n.term", "n.match == nil || m.Term != n.term"),
	edit("idle-restart: the commit index is sent only while it is news", "n.commit, n.round})", "n.commit * min(1, n.commit-min(n.commit, n.acked[-p])), n.round})", "if m.Success {", "if m.Success {\nn.acked[-from] = max(n.acked[-from], m.ConflictTerm)", "reply.Success, reply.Match = true, lastNew", "reply.Success, reply.Match, reply.ConflictTerm = true, lastNew, n.commit"),
	edit("backlog-writes: a window that is full of lost messages never reopens", windowOf256...),

	// Persistence
	unsafe("mixed-crashes: the term and the vote are two records, and a repeated request skips the comparison of the logs",
		append([]string{"(n.vote == 0 || n.vote == from) && upToDate", "(n.vote == from || n.vote == 0 && upToDate)"}, twoRecords...)...),
	unsafe("unsynced-follower: repeated entries are acknowledged before their sync", "for k, e := range m.Entries {",
		"if i := m.PrevIndex + 1; len(m.Entries) == 1 && i <= n.last() && n.termAt(i) == m.Term { reply.Success, reply.Match = true, i; n.host.Send(from, reply) }\nfor k, e := range m.Entries {"),
	unsafe("returning-leader: syncs of an earlier term count", "n.marks = nil", "", "n.match[n.cfg.ID] = n.marks[0].index", "n.match[n.cfg.ID] = max(n.match[n.cfg.ID], n.marks[0].index)"),
	unsafe("unsynced-term: a held vote gets the current term", releaseHeld, "if r, ok := n.outbox[0].msg.(VoteReply); ok { n.outbox[0].msg = VoteReply{n.term, r.Granted} }\n"+releaseHeld),
	unsafe("unsynced-conflict: a held acknowledgement goes to the current leader", releaseHeld, "if r, ok := n.outbox[0].msg.(AppendReply); ok && r.Success && n.leader != 0 { r.Term, r.ReqTerm, r.Match = n.term, n.term, min(r.Match, n.last()); n.outbox[0].to, n.outbox[0].msg = n.leader, r }\n"+releaseHeld),
	unsafe("search-durable-votes: a vote waits only for the write of its term", "n.vote = from\n\t\t\tn.saveHard()", "n.vote = from\nn.host.Write(hardState{n.term, n.vote})"),
	unsafe("search-durable-log: the log is rewritten in two steps", saveSuffix, "n.host.Write(appended{n.snapIndex + 1, nil})\nn.written = n.host.Write(appended{n.snapIndex + 1, n.log})"),
	unsafe("search-durable-repair: only a conflict rewrites the log in two steps", "n.log = append(n.log[:i-", "if i <= n.last() { n.host.Write(appended{n.snapIndex + 1, nil}); n.host.Write(appended{n.snapIndex + 1, n.log}) }\nn.log = append(n.log[:i-"),
	unsafe("search-durable-commit: the commit index is written before the entries", "for k, e := range m.Entries {", "if c := min(m.Commit, m.PrevIndex+uint64(len(m.Entries))); c > n.commit { n.written = n.host.Write(c) }\nfor k, e := range m.Entries {",
		"case hardState:", "case uint64:\ndefer func() { n.commitTo(min(r, n.last())) }()\ncase hardState:"),
	unsafe("search-durable-votes: the vote is cleared before the term is written", "n.term, n.vote, n.role, n.leader = term,", "n.host.Write(hardState{n.term, 0})\nn.term, n.vote, n.role, n.leader = term,"),
	unsafe("search-durable-votes: a start rewrites the disk in two steps", "if n.snapIndex > 0 {", "host.Replace(hardState{})\nn.saveAll()\nif n.snapIndex > 0 {"),

	// Snapshots
	unsafe("conflicting-suffix: a snapshot keeps conflicting entries", keepsSuffix, "m.Index <= n.last()"),
	unsafe("search-old-snapshot: a snapshot's reply has the follower's last index", "true, m.Index", "true, n.last()"),
	unsafe("search-compaction: a snapshot and the later entries are two writes", saveCheckpoint, "n.host.Replace(checkpoint{hardState{n.term, n.vote}, n.snapIndex, n.snapTerm, n.snap, nil})\nn.written = n.host.Write(appended{n.snapIndex + 1, n.log})"),
	unsafe("search-compaction: a snapshot and the vote are two writes", saveCheckpoint, "n.host.Replace(checkpoint{hardState{}, n.snapIndex, n.snapTerm, n.snap, n.log})\nn.saveHard()"),
	unsafe("search-install: an installed snapshot and the vote are two writes", "n.saveAll()\n\t\tn.host.Restore", "n.host.Replace(checkpoint{hardState{}, n.snapIndex, n.snapTerm, n.snap, n.log})\nn.saveHard()\nn.host.Restore"),
	edit("snapshot-last-term: a snapshot has the current term", "n.snapTerm = n.termAt(index)", "n.snapTerm = n.term"),
	edit("snapshot-last-term: a snapshot has the term of the last entry", "n.snapTerm = n.termAt(index)", "n.snapTerm = n.termAt(n.last())"),
	edit("relayed-snapshot: an installed snapshot has the leader's term", "= m.Index, m.LastTerm, m.State", "= m.Index, m.Term, m.State"),
	edit("relayed-snapshot: a sent snapshot has the leader's term", "n.snapIndex, n.snapTerm, n.snap, n.round}", "n.snapIndex, n.term, n.snap, n.round}"),
	unsafe("relayed-snapshot: an installed snapshot's state is not kept", "n.host.Restore(m.Index, m.State)", "n.host.Restore(m.Index, m.State)\nn.snap = nil"),
	edit("empty-log: a restart loses the snapshot's term", "= r.Index, r.LastTerm,", "= r.Index, 0,"),
	edit("lost-snapshot: a sent snapshot counts as stored", skipsSnapshot, skipsSnapshot+"\nn.match[p] = n.snapIndex"),
	edit("overtaken-snapshot: a reply acknowledges the leader's latest snapshot", "if m.Success {", "if m.Success {\nif m.PrevIndex == 0 { m.Match = max(m.Match, n.snapIndex) }"),
	edit("unsynced-snapshot: a repeated snapshot is acknowledged before the sync", "if m.Index > n.commit {", "if m.Index <= n.commit { reply.Success, reply.Match = true, m.Index; n.host.Send(from, reply) } else {"),
	edit("snapshot-boundary: one missing entry needs no snapshot", "if prev < n.snapIndex {", "if prev+1 < n.snapIndex {"),
	edit("compacted-follower: an old snapshot gets no reply", "if m.Index > n.commit {", "if m.Index <= n.commit { return }\n{", pipelines, "", skipsSnapshot, ""),
	unsafe("search-prefix: a snapshot is compared with the last snapshot", "if m.Index > n.commit {", "if m.Index > n.snapIndex {"),
	unsafe("long-replay: one call applies at most 4 MiB, and skips the rest", "for n.applied < n.commit {",
		"for size := 0; n.applied < n.commit; {\nif size += len(n.log[n.applied-n.snapIndex].Command); size > 4<<20 { n.applied = n.commit; break }"),
	unsafe("torn-snapshot: a snapshot and the entries after it are two writes", "n.saveAll()\n\t\tn.host.Restore(",
		"kept := n.log\nn.log = nil\nn.saveAll()\nn.log, n.written = kept, n.host.Write(appended{m.Index + 1, kept})\nn.host.Restore("),
	unsafe("prefix-snapshot: a snapshot always discards the log", keepsSuffix, "false"),
	unsafe("search-late-install: entries below the snapshot are not skipped", "m.Entries = m.Entries[skip:]", "_ = skip"),
	edit("compacted-figure-7: backtracking passes the snapshot", "i > n.snapIndex+1 &&", "i > 1 &&"),
	edit("compacted-figure-7: the leader looks for a term below its snapshot", "i > n.snapIndex; i--", "i > 0; i--"),

	// Reads
	unsafe("returning-reader: reads survive a change of the leader", "n.reads = nil", ""),
	unsafe("returning-reader: the start of an earlier term counts", "n.termStart = n.last() + 1", "if n.termStart == 0 { n.termStart = n.last() + 1 }"),
	unsafe("refused-reader: a reply of a newer term confirms a read", "case AppendReply:", "case AppendReply:\nif n.role == consensus.Leader && m.ReqTerm == n.term { n.acked[from] = max(n.acked[from], m.Round); n.serveReads() }"),
	unsafe("late-confirmation: a read joins the round in progress", "n.round++", "if len(n.reads) == 0 { n.round++ }"),
	unsafe("late-requests: a reply is matched by its own term", "m.ReqTerm != n.term", "m.Term != n.term"),
	unsafe("search-deposed-reads: a commit confirms all reads", "n.commitTo(i)\n", "n.commitTo(i)\nfor k := range n.reads { n.reads[k].round = 0 }\n"),
	unsafe("lagging-reader: a candidate serves reads", "Read(id uint64) bool {", "Read(id uint64) bool {\nif n.role == consensus.Candidate { n.host.ServeRead(id); return true }"),
	edit("lone-reader: a sync serves no reads", "n.advanceCommit()\n\t\tn.serveReads()", "n.advanceCommit()"),
	edit("busy-reader: only the latest round confirms", "n.reads[0].round <= confirmed", "n.round <= confirmed"),
	withFollowerReads("quiet-reads: a follower keeps only one waiting read", "append(n.granted, m)", "append(n.granted[:0], m)"),
	withFollowerReads("quiet-reads: a snapshot releases no reads", "r.index > n.applied", "r.index > n.applied || r.index < n.snapIndex"),
	withFollowerReads("quiet-reads: a follower ignores the read index", "r.index > n.applied", "false"),
	withFollowerReads("handover-reads: a forwarded read doesn't wait for the no-op", "n.Read(m)", "n.Read(m); n.reads[len(n.reads)-1].index = n.commit"),
	withFollowerReads("replayed-reads: a follower's numbers for reads repeat after a restart", spareFields, spareFields+"\nasked []uint64",
		"n.host.Send(n.leader, id)", "n.host.Send(n.leader, uint64(n.cfg.ID)<<32+uint64(len(n.asked))); n.asked = append(n.asked, id)",
		"n.host.ServeRead(r.id)", "if i := int(uint32(r.id)); i < len(n.asked) { n.host.ServeRead(n.asked[i]) }"),

	// Progress without further requests
	edit("quiet-network: a follower accepts commands and ignores them", "return false\n\t}\n\te := ", "return n.leader != 0\n}\ne := "),
	edit("quiet-crashes: a restarted follower acknowledges nothing until it writes", "true, lastNew", "true, lastNew*min(n.written, 1)"),
	edit("quiet-snapshots: the durable index after a restart omits the snapshot", "true, lastNew", "true, lastNew\nif n.written == 0 { reply.Match = min(lastNew, uint64(len(n.log))) }"),
}

// withFollowerReads lets a follower of testdata/paperraft ask its leader for a read index (thesis §6.4).
func withFollowerReads(name string, edits ...string) variant {
	return edit(name, append([]string{
		spareFields, spareFields + "\norigin map[uint64]ID\ngranted []read",
		"n.host, n.cfg = host, config", "n.host, n.cfg, n.origin = host, config, map[uint64]ID{}",
		"return false\n\t}\n\tn.round++", "if n.leader != 0 { n.host.Send(n.leader, id) }\nreturn n.leader != 0\n}\nn.round++",
		"n.host.ServeRead(n.reads[0].id)", "if to := n.origin[n.reads[0].id]; to != 0 { n.host.Send(to, n.reads[0]) } else { n.host.ServeRead(n.reads[0].id) }",
		"n.onAppendReply(from, m)\n\t}", `n.onAppendReply(from, m)
			case uint64: if n.role == consensus.Leader { n.origin[m] = from; n.Read(m) }
			case read: n.granted = append(n.granted, m)
			}
			n.granted = slices.DeleteFunc(n.granted, func(r read) bool { if r.index > n.applied { return false }; n.host.ServeRead(r.id); return true })`,
	}, edits...)...)
}

// preVoteMistakes are edits of testdata/otherraft with PreVote and CheckQuorum.
var preVoteMistakes = []variant{
	withPreVote("first-leader: a pre-vote counts as a vote", `m.kind == "PreVoted" && n.polling`, `m.kind == "PreVoted" && n.role != consensus.Leader`, "case m.term < n.term:", `case m.term < n.term && m.kind != "PreVoted":`),
	withPreVote("hasty-candidate: a refused pre-vote resets the timer", "asks := ", "if m.kind == \"PreVote\" { n.postpone() }\nasks := "),
	withPreVote("returning-candidate: a pre-candidate hides its higher term", "case m.term < n.term:", "case m.term < n.term && n.polling:\ncase m.term < n.term:", "if m.term > n.term {", `if m.term > n.term && m.kind != "PreVote" {`),
	withPreVote("rejecting-follower: CheckQuorum omits the leader", "id == n.ID || p.active", "p.active"),
	withPreVote("silent-leader: a pre-candidate forgets its vote", "n.polling, n.peers[n.ID].voted = true, true", "n.polling, n.peers[n.ID].voted, n.vote = true, true, 0"),
	withPreVote("silent-leader: a leader without a quorum forgets its vote", "n.become(consensus.Follower)\n\t\t\treturn", "n.become(consensus.Follower)\nn.vote = 0\nreturn"),
}

func withPreVote(name string, edits ...string) variant {
	return edit(name, append(edits, "preVote     = false", "preVote = true")...)
}
