package script

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// Manual is "manual [disks MEMBER …]".
type Manual struct{ SlowDisks []int }

// Move is "step VERB [[FROM>]MEMBER [COUNT]]". A missing part is 0.
type Move struct {
	Verb                Verb
	From, Member, Count int
}

// Verb is the kind of a Move.
type Verb uint8

// The verbs. Those up to Crash accept a count.
const (
	Deliver Verb = iota
	Tick
	Sync
	Crash
	Campaign
	Snapshot
	Put
	Get
	Drop
)

var verbNames = []string{"deliver", "tick", "sync", "crash", "campaign", "snapshot", "put", "get", "drop"}

const membersMax, countMax = 9, 1_000_000

func (m Manual) String() string {
	if len(m.SlowDisks) == 0 {
		return "manual"
	}
	return "manual disks " + strings.Trim(fmt.Sprint(m.SlowDisks), "[]")
}

func (m Move) String() string {
	text := "step " + verbNames[m.Verb]
	if m.From != 0 {
		text += fmt.Sprintf(" %d>%d", m.From, m.Member)
	} else if m.Member != 0 {
		text += fmt.Sprint(" ", m.Member)
	}
	if m.Count != 0 {
		text += fmt.Sprint(" ", m.Count)
	}
	return text
}

// ParseManual parses the words after "manual".
func ParseManual(t *syntax.Line) (m Manual, err error) {
	for more := t.Take("disks"); more && err == nil; more = !t.Done() {
		var id int
		id, err = parseMember(t)
		m.SlowDisks = append(m.SlowDisks, id)
	}
	return m, err
}

// ParseMove parses the words after "step".
func ParseMove(t *syntax.Line) (m Move, err error) {
	verb := slices.Index(verbNames, t.Peek())
	if verb < 0 {
		return m, t.WantOf("one of "+strings.Join(verbNames, ", "), verbNames)
	}
	t.Next()
	switch m.Verb = Verb(verb); m.Verb {
	case Drop:
	case Deliver:
		from, to, _ := strings.Cut(t.Peek(), ">")
		if m.From, m.Member = memberOf(from), memberOf(to); m.From == 0 || m.Member == 0 || m.From == m.Member {
			return m, t.Want("a link between two members, such as 1>2")
		}
		t.Next()
	default:
		m.Member, err = parseMember(t)
	}
	if err != nil || m.Verb > Crash || t.Done() {
		return m, err
	}
	least := int64(1)
	if m.Verb == Crash {
		least = 0
	}
	count, err := t.NumberIn(least, countMax, "as the count")
	m.Count = int(count)
	return m, err
}

func parseMember(t *syntax.Line) (int, error) {
	if memberOf(t.Peek()) == 0 {
		return 0, t.Want("the number of a member")
	}
	return memberOf(t.Next()), nil
}

// memberOf returns 0 unless the word is the number of a member.
func memberOf(word string) int {
	if len(word) != 1 || word[0]-'0' > membersMax {
		return 0
	}
	return int(word[0] - '0')
}
