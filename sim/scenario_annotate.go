package sim

import (
	"slices"
	"strconv"
	"strings"
)

// annotation is a highlight or wrong line. It amends the preceding tell or question while the scenario is parsed,
// and does nothing in the run.
type annotation struct {
	highlights []string
	answer     int // of a wrong line, from 1
	correction string
}

func (*annotation) run(*World, *statement) {}

// highlightKind is a kind of thing that the explorer can highlight. The explorer's elements carry names that
// consist of a kind and one argument (web/highlight.js).
type highlightKind struct {
	name     string
	argument func(*tokens) (string, error) // nil: the kind has no arguments
}

var highlightKinds = []highlightKind{
	{"member", memberArgument}, {"link", linkArgument}, {"client", wordArgument}, {"messages", nil}, {"messages-from", memberArgument},
	{"log", memberArgument}, {"entry", numberArgument}, {"voters", nil}, {"discarded", nil},
	{"batch", numberArgument}, {"mark", numberArgument}, {"syncs", nil}, {"recovery", nil},
	{"key", wordArgument}, {"version", numberArgument}, {"revision", numberArgument}, {"watch", wordArgument}, {"read", nil},
	{"snapshot", numberArgument}, {"segments", nil},
	{"request", numberArgument}, {"order", nil}, {"verdict", nil},
}

func wordArgument(t *tokens) (string, error) {
	if t.endOfThing() {
		return "", t.Want("a name")
	}
	return t.Next(), nil
}

func numberArgument(t *tokens) (string, error) {
	n, err := t.Number()
	return strconv.FormatInt(n, 10), err
}

func memberArgument(t *tokens) (string, error) {
	if m, ok := parseMember(t.Peek()); !ok || m.ID == 0 {
		return "", t.Want("the number of a member")
	}
	return t.Next(), nil
}

// linkArgument reads "A-B", and returns the lower number first.
func linkArgument(t *tokens) (string, error) {
	from, to, _ := strings.Cut(t.Peek(), "-")
	a, okA := parseMember(from)
	b, okB := parseMember(to)
	if !okA || !okB || a.ID == 0 || b.ID == 0 || a.ID == b.ID {
		return "", t.Want("a link between two members, such as 1-2")
	}
	t.Next()
	return min(a.ID, b.ID).String() + "-" + max(a.ID, b.ID).String(), nil
}

func (t *tokens) endOfThing() bool { return t.Done() || t.Peek() == "|" }

// highlight reads "highlight THING | THING …".
func (t *tokens) highlight() (step, error) {
	t.Next()
	a := &annotation{}
	for more := true; more; more = t.Take("|") {
		names, err := t.thing()
		if err != nil {
			return nil, err
		}
		a.highlights = append(a.highlights, names...)
	}
	return a, nil
}

// thing reads a kind with its arguments, and returns a name for each argument. "on" restricts an entry to some logs.
func (t *tokens) thing() (names []string, err error) {
	var kinds []string
	for _, k := range highlightKinds {
		kinds = append(kinds, k.name)
	}
	i := slices.Index(kinds, t.Peek())
	if i < 0 {
		return nil, t.WantOf("something to highlight", kinds)
	}
	kind, argument := t.Next(), highlightKinds[i].argument
	if argument == nil {
		return []string{kind}, nil
	}
	for prefix := kind; len(names) == 0 || !t.endOfThing(); {
		if prefix == "entry" && len(names) == 1 && t.Take("on") {
			prefix, names, argument = names[0]+" on", nil, memberArgument
		}
		word, err := argument(t)
		if err != nil {
			return nil, err
		}
		names = append(names, prefix+" "+word)
	}
	return names, nil
}

// wrong reads "wrong N WORDS". As in a tell, the words are the rest of the line's text.
func (t *tokens) wrong(text string) (step, error) {
	word := t.Next()
	number := t.Peek()
	answer, err := strconv.Atoi(number)
	if err != nil || answer < 1 {
		return nil, t.Want("the number of a wrong answer, from 1")
	}
	t.Next()
	_, text, _ = strings.Cut(text, word)
	_, text, _ = strings.Cut(text, number)
	if text = strings.TrimSpace(text); text == "" {
		return nil, t.Want("the reason why the answer is wrong")
	}
	t.Words = nil
	return &annotation{answer: answer, correction: text}, nil
}

// annotate applies the last statement, an annotation, to the text that precedes it. Errors point at line.
func (s *Scenario) annotate(a *annotation, line *tokens) error {
	note := s.annotated()
	switch i := a.answer - 1; {
	case note == nil:
		return line.Fail("this line annotates no text; move it directly below a tell or a question")
	case a.answer == 0:
		note.Highlights = append(note.Highlights, a.highlights...)
	case note.Kind != NoteQuestion:
		return line.Fail("the text above has no answers; move this line directly below a question")
	case i >= len(note.Answers) || i == note.Right:
		return line.Fail("the question has %d answers, and answer %d is right; give the number of a wrong answer", len(note.Answers), note.Right+1)
	case note.Corrections != nil && note.Corrections[i] != "":
		return line.Fail("answer %d already has an explanation; remove one of the two lines", a.answer)
	default:
		if note.Corrections == nil {
			note.Corrections = make([]string, len(note.Answers))
		}
		note.Corrections[i] = a.correction
	}
	return nil
}

// annotated returns the text of the current section that only annotations follow, or nil.
func (s *Scenario) annotated() *Note {
	for _, st := range slices.Backward(s.statements) {
		if tell, ok := st.do.(*tellStep); ok && st.only == s.only {
			return &tell.note
		}
		if _, ok := st.do.(*annotation); !ok {
			break
		}
	}
	return nil
}
