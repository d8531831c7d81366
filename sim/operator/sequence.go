package operator

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Sequence is a start state and a list of steps. Its text decides the whole run:
//
//	fresh members=5 seed=7 tiny: stop 3; revert 1,2 +20ms; start all
type Sequence struct {
	start   string
	members int
	seed    uint64
	auth    bool // authentication is enabled, and a stranger tries the peer ports
	noRelay bool
	slow    bool // handshakes take time
	tiny    bool // snapshot thresholds and message sizes
	walDir  bool // the WAL has its own directory
	steps   []step
}

// Start states.
const (
	fresh = "fresh" // all members founded the cluster together
	grown = "grown" // member 1 lists only itself, and the others were added
	late  = "late"  // the last founder has voted, and was killed before the first entry reached it
	alone = "alone" // member 1 lists only itself, and is the only member so far
	empty = "empty" // all members are listed as founders, and none has started
)

var (
	// starts are the start states of the enumerated and the random sequences.
	starts    = []string{fresh, grown, late}
	allStarts = []string{fresh, grown, late, alone, empty}
)

// step is an action, and the time until the next step.
type step struct {
	verb    string
	targets targets
	pause   time.Duration
	blocked dials // of "block"
}

const (
	settle   time.Duration = -1 // the pause that lasts until the cluster has settled
	pauseMax               = 10 * time.Minute
)

// targets is a set of machines, numbered from 1.
type targets uint8

// all stands for every machine other than an unused spare.
const all = ^targets(0)

func only(n int) targets         { return 1 << (n - 1) }
func firstN(n int) targets       { return 1<<n - 1 }
func (t targets) has(n int) bool { return t&only(n) != 0 }
func (t targets) count() int     { return bits.OnesCount8(uint8(t)) }

func (t targets) String() string {
	if t == all {
		return "all"
	}
	var numbers []string
	for n := 1; only(n) != 0; n++ {
		if t.has(n) {
			numbers = append(numbers, strconv.Itoa(n))
		}
	}
	return strings.Join(numbers, ",")
}

func (st step) String() string {
	text := strings.TrimSpace(st.verb + " " + st.targets.String() + st.blocked.String())
	if st.pause != settle {
		text += " +" + st.pause.String()
	}
	return text
}

// String returns the text that Parse reads.
func (s Sequence) String() string {
	head := s.start
	if s.members != 3 {
		head += fmt.Sprint(" members=", s.members)
	}
	if s.seed != 0 {
		head += fmt.Sprint(" seed=", s.seed)
	}
	if s.auth {
		head += " auth"
	}
	if s.tiny {
		head += " tiny"
	}
	if s.noRelay {
		head += " no-relay"
	}
	if s.slow {
		head += " slow"
	}
	if s.walDir {
		head += " wal-dir"
	}
	steps := make([]string, len(s.steps))
	for i, st := range s.steps {
		steps[i] = " " + st.String()
	}
	return head + ":" + strings.Join(steps, ";")
}

// Parse reads a sequence, or looks up a named one.
func Parse(text string) (Sequence, error) {
	var names []string
	for _, n := range named {
		names = append(names, n.name)
		if n.name == text {
			text = n.text
		}
	}
	head, body, found := strings.Cut(text, ":")
	if !found {
		return Sequence{}, fmt.Errorf("%q is not a sequence: write one like \"fresh: stop 3; wipe 1\", or choose from %s", text, strings.Join(names, ", "))
	}
	s, err := parseHead(strings.Fields(head))
	if err != nil {
		return Sequence{}, err
	}
	for part := range strings.SplitSeq(body, ";") {
		if words := strings.Fields(part); len(words) > 0 {
			st, err := parseStep(words, s.members+spareMachines)
			if err != nil {
				return Sequence{}, fmt.Errorf("step %q: %w", strings.TrimSpace(part), err)
			}
			s.steps = append(s.steps, st)
		}
	}
	return s, nil
}

func parseHead(words []string) (Sequence, error) {
	if len(words) == 0 || !slices.Contains(allStarts, words[0]) {
		return Sequence{}, fmt.Errorf("the sequence has no start state: begin with one of %s", strings.Join(allStarts, ", "))
	}
	s := Sequence{start: words[0], members: 3}
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		switch n, err := strconv.ParseUint(value, 10, 64); {
		case word == "auth":
			s.auth = true
		case word == "tiny":
			s.tiny = true
		case word == "wal-dir":
			s.walDir = true
		case word == "slow":
			s.slow = true
		case word == "no-relay":
			s.noRelay = true
		case name == "seed" && err == nil:
			s.seed = n
		case name == "members" && (n == 3 || n == 5):
			s.members = int(n)
		default:
			return s, fmt.Errorf("unknown setting %q: use members=3, members=5, seed=NUMBER, auth, tiny, slow, wal-dir or no-relay", word)
		}
	}
	return s, nil
}

func parseStep(words []string, machines int) (st step, err error) {
	st = step{verb: words[0], pause: settle}
	a := actionNamed(st.verb)
	if a == nil {
		var verbs []string
		for _, a := range actions {
			verbs = append(verbs, a.verb)
		}
		return st, fmt.Errorf("unknown action: choose from %s", strings.Join(verbs, ", "))
	}
	if last := words[len(words)-1]; last[0] == '+' {
		if st.pause, err = time.ParseDuration(last); err != nil || st.pause > pauseMax {
			return st, fmt.Errorf("invalid pause: write a duration up to %v, such as +20ms", pauseMax)
		}
		words = words[:len(words)-1]
	}
	if a.arity == someDials {
		st.blocked, err = parseDials(strings.Join(words[1:], " "), machines)
		return st, err
	}
	if st.targets, err = parseTargets(strings.Join(words[1:], " "), machines); err != nil {
		return st, err
	}
	if !a.arity.accepts(st.targets) {
		return st, errors.New("wrong number of machines: name " + [...]string{"none", "one", "two, such as 1,2", "at least one, or all", "one or two"}[a.arity])
	}
	return st, nil
}

func (a arity) accepts(t targets) bool {
	if a == oneOrTwoMachines {
		return t.count() == 1 || t.count() == 2
	}
	return a == anyMachines && t != 0 || t.count() == int(a)
}

func parseTargets(text string, machines int) (t targets, err error) {
	switch text {
	case "":
		return 0, nil
	case "all":
		return all, nil
	}
	for word := range strings.SplitSeq(text, ",") {
		n, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil || n < 1 || n > machines {
			return 0, fmt.Errorf("unknown machine %q: use numbers from 1 to %d, separated by commas", word, machines)
		}
		t |= only(n)
	}
	return t, nil
}
