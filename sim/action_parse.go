package sim

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// ParseError is an error in the text of a scenario or an action.
type ParseError struct {
	Line, Column int // from 1; a column counts characters
	Text         string
}

func (e *ParseError) Error() string { return (*syntax.Error)(e).Error() }

// publicError converts a syntax error to a *ParseError, and returns other errors unchanged.
func publicError(err error) error {
	if e, ok := err.(*syntax.Error); ok {
		return (*ParseError)(e)
	}
	return err
}

// tokens is a line that is being parsed, and the members that the line has named so far.
type tokens struct {
	syntax.Line
	members []Target
}

func splitLine(number int, text string) *tokens { return &tokens{Line: *syntax.Split(number, text)} }

func (t *tokens) target() (Target, error) {
	w, ok := t.member(t.Peek())
	if !ok {
		return w, t.Want(fmt.Sprintf("a member (1 to %d, leader, or a name)", maxMembers))
	}
	t.Next()
	return w, nil
}

// member is parseMember, and records the member.
func (t *tokens) member(s string) (Target, bool) {
	m, ok := parseMember(s)
	if ok {
		t.members = append(t.members, m)
	}
	return m, ok
}

// parseMember reads an id or a name: a letter, then letters and digits.
func parseMember(s string) (Target, bool) {
	if id, err := strconv.ParseUint(s, 10, 64); err == nil {
		return byID(raft.NodeID(id)), id > 0 && id <= maxMembers && s[0] != '0'
	}
	for i, r := range s {
		if !unicode.IsLetter(r) && (i == 0 || !unicode.IsDigit(r)) {
			return Target{}, false
		}
	}
	return Target{Name: s}, s != "" && s != "for" && utf8.ValidString(s)
}

func parseTarget(t *tokens, a *Action) (err error) { a.Who, err = t.target(); return err }
func parsePeer(t *tokens, a *Action) (err error)   { a.Peer, err = t.target(); return err }

func parseMicros(t *tokens, a *Action) (err error) { a.Micros, err = t.Duration(); return err }

func parseFor(t *tokens, a *Action) (err error) {
	if t.Take("for") {
		if a.For, err = t.Duration(); err == nil && a.For == 0 {
			return t.Fail("\"for 0s\" has no effect; without \"for\" the action lasts until the next heal")
		}
	}
	return err
}

// parseLinks reads A>B, A<B and A-B (both directions).
func parseLinks(t *tokens, a *Action) error {
	for !t.Done() && strings.ContainsAny(t.Peek(), "<>-") {
		s := t.Peek()
		i := strings.IndexAny(s, "<>-")
		x, ok := t.member(s[:i])
		y, ok2 := t.member(s[i+1:])
		if !ok || !ok2 || x == y {
			return t.Want("a link (1>2 one way, 1-2 both)")
		}
		if s[i] != '<' {
			a.Links = append(a.Links, Link{x, y})
		}
		if s[i] != '>' {
			a.Links = append(a.Links, Link{y, x})
		}
		t.Next()
	}
	if len(a.Links) == 0 {
		return t.Want("a link (1>2 one way, 1-2 both)")
	}
	return nil
}

// parseGroups reads members with bars between the groups.
func parseGroups(t *tokens, a *Action) error {
	for {
		var g []Target
		for !t.Done() && t.Peek() != "|" && t.Peek() != "for" {
			w, err := t.target()
			if err != nil {
				return err
			}
			g = append(g, w)
		}
		if len(g) == 0 {
			return t.Want("a member")
		}
		a.Groups = append(a.Groups, g)
		if !t.Take("|") {
			break
		}
	}
	if len(a.Groups) < 2 {
		return t.Want("| and a second group")
	}
	return nil
}

// ParseAction reads one action, with or without "at SECONDS" before it.
func ParseAction(text string) (Action, error) {
	t := splitLine(1, text)
	at := int64(0)
	if t.Take("at") {
		var ok bool
		if at, ok = syntax.ParseDecimal(t.Peek(), second); !ok {
			return Action{}, publicError(t.Want("a time in seconds"))
		}
		t.Next()
	}
	a, err := t.action()
	a.At = at
	return a, publicError(err)
}

// action reads the rest of a line.
func (t *tokens) action() (Action, error) {
	v := verbs[t.Peek()]
	if v == nil {
		return Action{}, t.WantOf("an action", verbNames())
	}
	t.Next()
	a := Action{Verb: v.name}
	for _, p := range v.params {
		if err := p.parse(t, &a); err != nil {
			return Action{}, err
		}
	}
	if !t.Done() {
		return Action{}, t.Want("the end of the line")
	}
	return a, nil
}
