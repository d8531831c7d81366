package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
)

// A condition about storage names a subject, and gives the words that describe it:
//
//	expect versions 1 x 2=a 3=none
//	       └─subject──┘ └─words──┘
//
// The words come from the same readings as the explorer's storage views.
type storageSubject struct {
	name string
	// member: a member follows the name. argument, if not empty, says what follows then.
	member   bool
	argument string
	// words are the possible descriptions; nil: any.
	words []string
	// describe gets the member and the argument.
	describe func(w *World, n *Node, argument string) string
}

const (
	writeLabel = "the label of a write"
	watchLabel = "the label of a watch"
)

var storageSubjects = []storageSubject{
	{"wal", true, writeLabel, []string{"dirty", "unwritten", "stored", "proven", "torn", "corrupt", "absent"}, describeBatch},
	{"sectors", true, writeLabel, nil, describeSectors},
	{"batch", true, writeLabel, nil, describeCompany},
	{"syncs", true, "", nil, func(_ *World, n *Node, _ string) string { return strconv.Itoa(n.syncsSinceView().Syncs) }},
	{"recovery", true, "", nil, describeRecovery},
	{"snapshots", true, "", nil, describeSnapshots},
	{"segments", true, "", nil, describeSegments},
	{"revision", true, "", nil, describeStore((*mvcc.View).Revision)},
	{"compacted", true, "", nil, describeStore((*mvcc.View).CompactRevision)},
	{"versions", true, "a key", nil, describeVersions},
	{"cancelled", false, watchLabel, nil, describeCancellations},
	{"history", false, "", []string{"linearizable", "violated", "unknown"}, describeHistory},
	{"order", false, "", nil, describeOrder},
}

// storageConditions names the subjects, for an error's text.
func storageConditions() (names []string) {
	for _, s := range storageSubjects {
		names = append(names, s.name)
	}
	return names
}

// describedAs holds when its subject has the expected description.
type describedAs struct {
	subject  *storageSubject
	of       Target
	argument string
	want     string
	// unknown: the argument is a label that nothing has.
	unknown bool
}

func (s *storageSubject) read(t *tokens) (condition, error) {
	c := &describedAs{subject: s}
	if s.member {
		var err error
		if c.of, err = t.target(); err != nil {
			return nil, err
		}
	}
	if s.argument != "" {
		if c.argument = t.Next(); c.argument == "" {
			return nil, t.Want(s.argument)
		}
	}
	switch {
	case s.words != nil && !slices.Contains(s.words, t.Peek()):
		return nil, t.WantOf(strings.Join(s.words, " or "), s.words)
	case s.words != nil:
		c.want = t.Next()
	case t.ends():
		return nil, t.Want("a value, or none")
	default:
		c.want = t.phrase()
	}
	return c, nil
}

func (c *describedAs) begin(w *World, s *statement) {
	switch c.subject.argument {
	case writeLabel:
		c.unknown = w.scenario.labels[c.argument] == nil
	case watchLabel:
		c.unknown = w.scenario.watches[c.argument] == nil
	}
	if c.unknown {
		w.scenarioFails(s, "%s is not %s", c.argument, c.subject.argument)
	}
}

func (c *describedAs) holds(w *World) bool { return c.describe(w) == c.want }

func (c *describedAs) found(w *World) string {
	subject := c.subject.name
	if c.subject.member {
		subject += " " + c.of.String()
	}
	return fmt.Sprintf("%q is %q", strings.TrimSpace(subject+" "+c.argument), c.describe(w))
}

func (c *describedAs) describe(w *World) string {
	var n *Node
	if c.subject.member {
		if n = w.target(c.of); n == nil {
			return "no such member"
		}
	}
	if c.unknown {
		return "no such label"
	}
	return cmp.Or(c.subject.describe(w, n, c.argument), "none")
}

// batchOf returns the batch in which a member's WAL has a write, or nil.
func (n *Node) batchOf(o *op) *imagedBatch {
	if o.request == nil {
		return nil
	}
	return n.image().holding(n.w.scenario.placed[replica.RequestIDOf(o.request)])
}

func describeBatch(w *World, n *Node, label string) string {
	if b := n.batchOf(w.scenario.labels[label]); b != nil {
		return string(b.state)
	}
	return string(batchAbsent)
}

// describeSectors numbers the sectors of a write's batch that are not all zeros on the disk.
func describeSectors(w *World, n *Node, label string) string {
	b := n.batchOf(w.scenario.labels[label])
	if b == nil {
		return "no such batch"
	}
	var list []string
	for i, sector := range slices.Collect(slices.Chunk(batchBytes(n.image().durable, &b.BatchRow), sectorBytes)) {
		if slices.Max(sector) != 0 {
			list = append(list, strconv.Itoa(i))
		}
	}
	return strings.Join(list, " ")
}

// describeCompany lists the labels of the other writes in a write's batch, alphabetically.
func describeCompany(w *World, n *Node, label string) string {
	b := n.batchOf(w.scenario.labels[label])
	if b == nil {
		return "no such batch"
	}
	var list []string
	for other, o := range w.scenario.labels {
		if other != label && n.batchOf(o) == b {
			list = append(list, other)
		}
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

// describeRecovery is the verdict on the durable WAL: "torn 1-5", "corrupt 4-4".
func describeRecovery(_ *World, n *Node, _ string) string {
	r := n.image().filmedRecovery()
	ranges := r.Lost
	if r.Verdict == "clean" || r.Verdict == "torn" {
		ranges = [][2]uint64{{r.First, r.Last}}
	}
	text := r.Verdict
	for _, entries := range ranges {
		text += fmt.Sprintf(" %d-%d", entries[0], entries[1])
	}
	return text
}

// describeSnapshots lists the last indexes of the snapshots: "7 12 17:unfinished".
func describeSnapshots(_ *World, n *Node, _ string) string {
	var list []string
	for _, f := range n.image().files() {
		switch {
		case f.Role == roleUnfinished, f.Role == roleSnapshot && f.Volatile:
			list = append(list, fmt.Sprint(f.Last, ":unfinished"))
		case f.Role == roleSnapshot:
			list = append(list, fmt.Sprint(f.Last))
		}
	}
	return strings.Join(list, " ")
}

// describeSegments lists the entries of the segments that have any: "1-4 5-9".
func describeSegments(_ *World, n *Node, _ string) string {
	var list []string
	for _, s := range n.image().segments() {
		if s.first <= s.last {
			list = append(list, fmt.Sprintf("%d-%d", s.first, s.last))
		}
	}
	return strings.Join(list, " ")
}

func describeStore(revision func(*mvcc.View) int64) func(*World, *Node, string) string {
	return func(_ *World, n *Node, _ string) string {
		if !n.up {
			return "down"
		}
		if r := revision(stateOf(n.rep).View().KV); r >= 0 {
			return fmt.Sprint(r)
		}
		return ""
	}
}

// describeVersions lists a key's versions: "2=a 3=none".
func describeVersions(_ *World, n *Node, key string) string {
	if !n.up {
		return "down"
	}
	var list []string
	n.eachVersion(func(r *mvcc.Record) {
		if string(r.Key) == key {
			list = append(list, fmt.Sprintf("%d=%s", r.Revision.Main, eventValue(r.Version == 0, r.Value)))
		}
	})
	return strings.Join(list, " ")
}

// describeCancellations lists the compacted revisions with which a watch was cancelled.
func describeCancellations(w *World, _ *Node, label string) string {
	var list []string
	w.scenario.watches[label].stream.eachResponse(func(r *linearizability.WatchResponse) {
		if r.Compacted > 0 {
			list = append(list, fmt.Sprint(r.Compacted))
		}
	})
	return strings.Join(list, " ")
}

func describeHistory(w *World, _ *Node, _ string) string {
	if result := w.judge().result; result != linearizability.Holds {
		return result.String()
	}
	return "linearizable"
}

// describeOrder lists the labelled operations in the order of the history's linearization.
func describeOrder(w *World, _ *Node, _ string) string {
	labels := map[*op]string{}
	for label, o := range w.scenario.labels {
		labels[o] = label
	}
	var list []string
	for _, o := range w.judge().order {
		if labels[o] != "" {
			list = append(list, labels[o])
		}
	}
	return strings.Join(list, " ")
}
