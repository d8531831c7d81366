package e2e

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestReconfigurationPrintsWhatEtcdDoes changes the members of a cluster with etcdctl, once of Holdfast and once of
// etcd. Except for ids and addresses, the tool must print the same for both.
func TestReconfigurationPrintsWhatEtcdDoes(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	transcripts := map[string]string{}
	t.Run("day", func(t *testing.T) {
		for name, binary := range map[string]string{"holdfast": serverBinary, "etcd": etcdBinary} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				began := time.Now()
				d := &operator{T: t, cluster: startBinary(t, binary, 3), unused: proc.UnusedAddress(t)}
				d.addEarly(began)
				d.run()
				mu.Lock()
				defer mu.Unlock()
				transcripts[name] = d.transcript.String()
			})
		}
	})
	if transcripts["holdfast"] != transcripts["etcd"] {
		t.Errorf("holdfast:\n%s\netcd:\n%s", transcripts["holdfast"], transcripts["etcd"])
	}
}

// operator runs commands and records their output.
type operator struct {
	*testing.T
	cluster    *proc.Cluster
	transcript strings.Builder
	added      uint64
	unused     string // an address without a member
}

// A cluster refuses a new member as unhealthy until its members have been connected for etcd's HealthInterval.
const (
	unhealthy      = "Error: etcdserver: unhealthy cluster\n"
	healthInterval = 5 * time.Second
)

// addEarly adds a member to a cluster that started after began. The change must be refused, unless the machine is so
// busy that healthInterval has passed. The output therefore stays out of the transcript.
func (o *operator) addEarly(began time.Time) {
	defer o.transcript.Reset()
	out := o.ctl("member add early --peer-urls=http://" + o.unused)
	if out == unhealthy+"exit status 1\n" {
		return
	}
	if took := time.Since(began); took < healthInterval || !strings.Contains(out, "added to cluster") {
		o.Fatalf("member add after %v:\n%s", took, out)
	}
	o.repeatWhile(unhealthy, o.leader, "member remove "+hexID(o.id("")))
}

// run adds a learner to a cluster, promotes it, moves leadership to it, and removes it.
func (o *operator) run() {
	o.ctl("member add bad --peer-urls=nonsense")
	o.repeatWhile(unhealthy, o.leader, "member add twice --peer-urls="+o.cluster.Members[0].PeerURL)
	o.ctl("member remove 123")
	o.ctl("member update 123 --peer-urls=http://" + o.unused)
	o.ctl("member promote 123")
	o.ctl("member promote " + hexID(o.id("n1")))
	learner := o.join()
	o.repeatWhile(unhealthy, o.leader, "member add learner --learner --peer-urls="+learner.PeerURL)
	o.added = o.id("")
	o.ctl("member add another --learner --peer-urls=http://" + o.unused)
	o.ctl("member promote " + hexID(o.added))
	if err := learner.Restart(patient(o.T)); err != nil {
		o.Fatal(err)
	}
	o.noteMembers()
	o.ctlAt(learner, "get k")
	o.ctlAt(learner, "get k --consistency=s")
	o.ctlAt(learner, "member list")
	o.ctlAt(learner, "put k v")
	o.repeatWhile("in sync with leader", o.leader, "member promote "+hexID(o.added))
	o.noteMembers()
	promoted := connect(o.T, learner.ClientURL)
	poll.Within(o, poll.Limit, func() error { return errorOf(promoted.Get(patient(o), "k")) }) // a learner refuses the read
	// A transfer is abandoned after an election timeout.
	o.repeatWhile("Error:", o.leader, "move-leader "+hexID(o.added))
	o.ctl("move-leader 123")
	o.ctl("endpoint health --cluster")
	o.ctl("member update " + hexID(o.added) + " --peer-urls=" + learner.PeerURL)
	first := func() *proc.Member { return o.cluster.Members[0] } // a member that removes itself says "server stopped"
	o.repeatWhile(unhealthy, first, "member remove "+hexID(o.added))
	select {
	case <-learner.Exited():
	case <-time.After(poll.Limit):
		o.Error("a removed member still runs")
	}
	o.note("the removed member ended")
	o.noteMembers()
}

func (o *operator) join() *proc.Member {
	m, err := o.cluster.Join()
	if err != nil {
		o.Fatal(err)
	}
	return m
}

// leader returns the leader. Commands go to it, since other members may answer differently.
func (o *operator) leader() (leader *proc.Member) {
	client := connect(o.T, o.cluster.Endpoints()...)
	poll.Until(o, "a leader", func() bool {
		for _, leader = range o.cluster.Members {
			if !leader.Running() {
				continue
			}
			if st, err := client.Status(timeout(o.T, 5*time.Second), leader.ClientURL); err == nil && st.Leader == st.Header.MemberId {
				return true
			}
		}
		return false
	})
	return leader
}

// id returns the id of a member by its name, which is "" for one that hasn't started.
func (o *operator) id(name string) uint64 {
	list := must(connect(o.T, o.leader().ClientURL).MemberList(patient(o.T)))(o)
	for _, m := range list.Members {
		if m.Name == name {
			return m.ID
		}
	}
	o.Fatalf("no member %q in %v", name, list)
	return 0
}

func hexID(id uint64) string { return strconv.FormatUint(id, 16) }

func (o *operator) ctl(command string) string { return o.ctlAt(o.leader(), command) }

func (o *operator) ctlAt(m *proc.Member, command string) string {
	s := &script{t: o.T, cluster: o.cluster, names: &names{known: strings.NewReplacer()}}
	cmd := s.command(patient(o.T), []string{m.ClientURL}, command)
	text, err := cmd.CombinedOutput()
	out := withoutClientLog(string(text))
	if err != nil {
		out += err.Error() + "\n"
	}
	out = o.replacer().Replace(took.ReplaceAllString(out, "took = <time>"))
	if strings.HasPrefix(command, "endpoint health") { // in the order of answers
		out = strings.Join(slices.Sorted(strings.Lines(out)), "")
	}
	out = initialCluster.ReplaceAllStringFunc(out, func(line string) string { // in the order of ids
		members := strings.Split(strings.Trim(strings.TrimPrefix(line, "ETCD_INITIAL_CLUSTER="), `"`), ",")
		slices.Sort(members)
		return "ETCD_INITIAL_CLUSTER=" + strings.Join(members, ",")
	})
	o.note(o.replacer().Replace(command) + "\n" + out)
	return out
}

// repeatWhile repeats a command while its output has the refusal, and records only the last output.
func (o *operator) repeatWhile(refusal string, at func() *proc.Member, command string) {
	before := o.transcript.String()
	poll.Until(o, command+" to be accepted", func() bool {
		o.transcript.Reset()
		o.transcript.WriteString(before)
		return !strings.Contains(o.ctlAt(at(), command), refusal)
	})
}

// noteMembers records the members by name and role.
func (o *operator) noteMembers() {
	list := must(connect(o.T, o.leader().ClientURL).MemberList(patient(o.T)))(o)
	var lines []string
	for _, m := range list.Members {
		lines = append(lines, fmt.Sprintf("%s learner=%t\n", m.Name, m.IsLearner))
	}
	slices.Sort(lines)
	o.note(strings.Join(lines, ""))
}

func (o *operator) note(s string) {
	o.transcript.WriteString(strings.TrimRight(withoutIDs(s), "\n") + "\n")
}

func (o *operator) replacer() *strings.Replacer {
	pairs := []string{os.TempDir(), "<tmp>", o.unused, "<unused>"}
	for _, m := range o.cluster.Members {
		pairs = append(pairs, host(m.ClientURL), "<"+m.Name+" client>", host(m.PeerURL), "<"+m.Name+" peer>")
	}
	return strings.NewReplacer(pairs...)
}

var initialCluster = regexp.MustCompile(`ETCD_INITIAL_CLUSTER=.*`)

var took = regexp.MustCompile(`took = [0-9.]+[a-zµ]+`)

// anyID matches an id: 16 hexadecimal digits, or fewer if the first ones are zeros.
var anyID = regexp.MustCompile(` *\b[0-9a-f]{12,16}\b`)

// withoutIDs replaces ids, with the spaces in place of leading zeros.
func withoutIDs(s string) string { return anyID.ReplaceAllString(s, " <id>") }
