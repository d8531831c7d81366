package lab

import (
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
)

// Each option is a list of edits of testdata/paperraft, and any options can be combined.
var (
	checkQuorumOption = []string{
		spareFields, spareFields + "\nheard map[ID]bool\nquiet int",
		"n.marks = nil", "n.marks = nil\nn.quiet, n.heard = 0, map[ID]bool{}",
		"n.acked[from] = max(", "n.heard[from] = true\nn.acked[from] = max(",
		"if n.beat++;", `if n.quiet++; n.quiet >= n.cfg.ElectionTicks && n.cfg.CheckQuorum {
				if len(n.heard)+1 < n.quorum() { n.follow(0); n.reads = n.reads[:0]; return }
				n.quiet = 0; clear(n.heard)
			}
			if n.beat++;`,
	}
	preVoteOption = []string{
		spareFields, "type Poll RequestVote\ntype PollReply struct{ Term, For uint64; Granted bool }\n" + spareFields + "\npolls map[ID]bool",
		"n.elapsed = 0", "n.elapsed, n.polls = 0, nil",
		"n.elapsed >= n.timeout {", `n.elapsed >= n.timeout {
			if n.cfg.PreVote {
				n.follow(0)
				n.polls = map[ID]bool{}
				for _, p := range n.cfg.Members { n.host.Send(p, Poll{n.term + 1, n.last(), n.termAt(n.last())}) }
				return
			}`,
		"case VoteReply:", `case Poll:
				current := slices.Compare([]uint64{m.LastTerm, m.LastIndex}, []uint64{n.termAt(n.last()), n.last()}) >= 0
				n.sendDurable(from, PollReply{n.term, m.Term, m.Term > n.term && current})
			case PollReply:
				if n.observe(m.Term); n.polls != nil && m.Granted && m.For == n.term+1 {
					if n.polls[from] = true; len(n.polls) >= n.quorum() { n.stand(false) }
				}
			case VoteReply:`,
	}
	// loyaltyOption ignores a candidate while the leader is alive (§6), unless Campaign has started that candidate.
	loyaltyOption = []string{
		spareFields, "type Forced RequestVote\n" + spareFields,
		"n.sendDurable(p, RequestVote{", "if forced { n.sendDurable(p, Forced{n.term, n.last(), n.termAt(n.last())}); continue }\nn.sendDurable(p, RequestVote{",
		"case RequestVote:", `case Forced: n.observe(m.Term); n.onRequestVote(from, RequestVote(m))
			case RequestVote: if n.role == consensus.Follower && n.leader != 0 && n.elapsed < n.cfg.ElectionTicks { return }`,
	}
	forwardOption = []string{
		"return false\n\t}\n\te := ", "if n.leader != 0 { n.host.Send(n.leader, command) }\nreturn n.leader != 0\n}\ne := ",
		"case AppendEntries:", "case consensus.Command: if n.role == consensus.Leader { n.Propose(m) }\ncase AppendEntries:",
	}
	batchOption = []string{
		"end := min(n.last(), prev+maxBatch)", `var batch []Entry
			size := 0
			for _, e := range n.log[prev-n.snapIndex:] {
				if len(batch) > 0 && size+len(e.Command) > 32<<10 { break }
				batch, size = append(batch, e), size+len(e.Command)
			}
			end := prev + uint64(len(batch))`,
		"n.log[prev-n.snapIndex : end-n.snapIndex]", "batch",
	}
	chunks = []string{
		spareFields, "const chunkBytes = 64 << 10\n" + spareFields + "\npartial []byte\npartialOf [2]uint64",
		"type InstallSnapshot struct {", "type InstallSnapshot struct {\nOffset int\nDone bool",
	}
	// burstOption sends all chunks at once, and needs them in order.
	burstOption = append(slices.Clip(chunks),
		sendsSnapshot, "for at := 0; at < len(n.snap); at += chunkBytes {\n"+sendsChunk+"\n}",
		"if m.Index > n.commit {", `if m.Index > n.commit {
			if m.Offset == 0 { n.partial, n.partialOf = nil, [2]uint64{m.Term, m.Index} }
			if n.partialOf != [2]uint64{m.Term, m.Index} || m.Offset != len(n.partial) { return }
			if n.partial = append(n.partial, m.State...); !m.Done { return }
			m.State, n.partial = n.partial, nil`)
	// resumeOption sends the chunk that the follower asks for.
	resumeOption = append(slices.Clip(chunks),
		spareFields, spareFields+"\nwanted map[ID]AppendReply",
		"type AppendReply struct {", "type AppendReply struct {\nSnapshot uint64\nOffset int",
		"n.termStart = ", "n.wanted = map[ID]AppendReply{}\nn.termStart = ",
		sendsSnapshot, "at := n.wanted[p].Offset\nif n.wanted[p].Snapshot != n.snapIndex { at = 0 }\n"+sendsChunk, skipsSnapshot, "",
		"if m.Index > n.commit {", `if m.Index > n.commit {
			if id := [2]uint64{m.Term, m.Index}; n.partialOf != id { n.partial, n.partialOf = nil, id }
			fits := m.Offset == len(n.partial)
			if fits { n.partial = append(n.partial, m.State...) }
			if !fits || !m.Done { reply.Snapshot, reply.Offset = m.Index, len(n.partial); n.sendDurable(from, reply); return }
			m.State, n.partial = n.partial, nil`,
		"if m.Success {", `if old := n.wanted[from]; m.Snapshot != 0 {
				n.wanted[from] = m
				if m.Snapshot == n.snapIndex && (m.Snapshot != old.Snapshot || m.Offset > old.Offset) { n.replicate(from) }
			} else if m.Success {`)
)

const (
	sendsSnapshot = "n.host.Send(p, InstallSnapshot{n.term, n.snapIndex, n.snapTerm, n.snap, n.round})"
	sendsChunk    = "to := min(at+chunkBytes, len(n.snap))\nn.host.Send(p, InstallSnapshot{at, to == len(n.snap), n.term, n.snapIndex, n.snapTerm, n.snap[at:to], n.round})"
)

func withOptions(name, options string, edits ...string) variant {
	all := []string{"n.Campaign()", "n.stand(false)", "Campaign() {", "Campaign() { n.stand(true) }\nfunc (n *Node) stand(forced bool) {"}
	for option := range strings.FieldsSeq(options) {
		all = append(all, map[string][]string{
			"CheckQuorum": checkQuorumOption, "PreVote": preVoteOption, "loyalty": loyaltyOption, "forwarding": forwardOption,
			"reads": withFollowerReads("").edits, "batches": batchOption, "bursts": burstOption, "resumes": resumeOption,
		}[option]...)
	}
	return edit(name, append(all, edits...)...)
}

// optionDesigns and allOptions have every combination of the three options for elections. Each pair of options occurs
// together, apart from the two kinds of chunks.
var optionDesigns = func() (list []variant) {
	for _, options := range []string{
		"CheckQuorum batches bursts",
		"PreVote forwarding resumes",
		"loyalty reads resumes",
		"CheckQuorum PreVote reads batches resumes",
		"CheckQuorum loyalty forwarding",
		"PreVote loyalty batches",
	} {
		list = append(list, withOptions("options "+options, options))
	}
	return list
}()

var allOptions = withOptions("options all", "CheckQuorum PreVote loyalty forwarding reads batches bursts")

// dependsOnOptions selects the scripts in which election timers expire, and the last stage's version of each family.
func dependsOnOptions(c stage.Check) bool {
	if kind, _, _ := strings.Cut(c.Name, "-"); slices.Contains(strings.Fields("quiet interrupted mixed large varied random"), kind) {
		return c.Name == kind+"-reads"
	}
	return !strings.Contains(c.Script, "\nelection 30s") && !strings.HasPrefix(c.Name, "search-")
}

// plainDesign reads Figure 2 literally: each message has all entries from nextIndex, and each write has the whole state.
var plainDesign = edit("plain Figure 2", "maxBatch = 64", "maxBatch = 1 << 30", pipelines, "", skipsSnapshot, "",
	"n.written = n.host.Write(hardState{n.term, n.vote})", "n.saveAll()", saveSuffix, "n.saveAll()", "n.written = n.host.Write(appended{n.last(), []Entry{e}})", "n.saveAll()")

// sizeMistakes need large data, or members with different parameters.
var sizeMistakes = []variant{
	withOptions("large-writes: a batch skips a large entry", "batches", "32<<10 { break }", "32<<10 { continue }"),
	withOptions("large-writes: an entry of exactly the limit is never sent", "batches", "len(batch) > 0 && size+len(e.Command) > 32<<10", "(len(batch) > 0 || len(e.Command) <= 32<<10) && size+len(e.Command) >= 32<<10"),
	withOptions("large-writes: a short batch commits the follower's old entries", "batches", "m.ConflictTerm != 0", "false", "min(m.Commit, lastNew)", "min(m.Commit, max(lastNew, n.last()*uint64(min(len(m.Entries), 1))))"),
	withOptions("varied-writes: Figure 8 with batches by bytes", "batches", " && n.termAt(i) == n.term", ""),
	withOptions("large-crashes: a large batch is stored without its last entry", "", saveSuffix, "if e := m.Entries[k:]; len(e) > 1 && len(e[0].Command) > 50_000 && len(e[1].Command) > 9000 { n.written = n.host.Write(appended{i, e[:len(e)-1]}); break }\n"+saveSuffix),
	withOptions("large-snapshots: a chunk is missing", "bursts", " || m.Offset != len(n.partial)", ""),
	withOptions("large-snapshots: a repeated chunk is appended", "resumes", "m.Offset == len(n.partial)", "m.Offset <= len(n.partial)"),
	withOptions("large-snapshots: a burst continues another snapshot", "bursts", "n.partialOf != [2]uint64{m.Term, m.Index} || ", ""),
	withOptions("large-snapshots: chunks of two leaders are joined", "resumes", "id := [2]uint64{m.Term, m.Index}", "id := [2]uint64{0, m.Index}"),
	withOptions("large-snapshots: chunks of two snapshots are joined", "resumes", "id := [2]uint64{m.Term, m.Index}", "id := [2]uint64{m.Term, 0}"),
	withOptions("large-snapshots: a full last chunk is not the last", "bursts", "to == len(n.snap)", "to-at < chunkBytes"),
	withOptions("large-snapshots: the offset never goes back", "resumes", "n.wanted[from] = m", "if m.Snapshot != old.Snapshot || m.Offset > old.Offset { n.wanted[from] = m }"),
	withOptions("large-snapshots: a new snapshot keeps the offset", "resumes", "{ at = 0 }", "{}"),
	withOptions("large-snapshots: the first chunk discards the log", "resumes", "if fits {", "if fits && !m.Done { n.log = n.log[:n.commit-n.snapIndex] }\nif fits {"),
	withOptions("large-snapshots: only the last chunk resets the timer", "resumes", snapshotFollows, "if n.role = consensus.Follower; m.Done { n.follow(from) }\nif m.Index"),
	withOptions("large-snapshots: CheckQuorum ignores the replies to chunks", "CheckQuorum resumes", "n.heard[from] = true", "if m.Snapshot == 0 { n.heard[from] = true }"),
	withOptions("large-snapshots: all followers share one offset", "resumes", "at := n.wanted[p].Offset", "at := 0\nfor _, w := range n.wanted { if w.Snapshot == n.snapIndex { at = max(at, w.Offset) } }"),
	withOptions("unequal-members: a member without PreVote ignores polls", "PreVote", "case Poll:", "case Poll:\nif !n.cfg.PreVote { return }"),
}
