package sim

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
)

// Param is a parameter of a scenario, declared by "param NAME VALUE …". Later lines use $NAME.
type Param struct {
	Name   string
	Values []string // as declared; a sweep runs each
	Value  string   // in this Scenario
	at     place
	used   bool
}

// place is the position of a word, for errors that are found after its line.
type place struct{ line, column int }

func (t *tokens) place() place { return place{t.line, t.column()} }

func (p place) fail(format string, args ...any) error {
	return &ParseError{Line: p.line, Column: p.column, Text: fmt.Sprintf(format, args...)}
}

var (
	paramName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_]*$`)
	paramUse  = regexp.MustCompile(`\$[A-Za-z][A-Za-z0-9_]*`)
)

// ParseScenarioWith is [ParseScenario] with values for parameters, by name. A value need not be
// among the declared values. A parameter without a value gets its first declared value.
func ParseScenarioWith(text string, values map[string]string) (*Scenario, error) {
	return parseWithParams(text, values, nil)
}

func parseWithParams(text string, values map[string]string, foreign *foreignScenario) (*Scenario, error) {
	s, err := parseScenario(text, values, foreign)
	if err != nil {
		return nil, err
	}
	var unknown []string
	for name := range values {
		if s.param(name) == nil {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) > 0 {
		name := slices.Min(unknown)
		return nil, fmt.Errorf("the scenario has no parameter %q%s; use a name from its param lines", name, suggest.DidYouMean(name, s.paramNames(), ""))
	}
	return s, nil
}

func (s *Scenario) param(name string) *Param {
	if i := slices.IndexFunc(s.Params, func(p Param) bool { return p.Name == name }); i >= 0 {
		return &s.Params[i]
	}
	return nil
}

func (s *Scenario) paramNames() (names []string) {
	for _, p := range s.Params {
		names = append(names, p.Name)
	}
	return names
}

// readParam reads what follows "param".
func (s *Scenario) readParam(t *tokens) error {
	p := Param{Name: t.peek(), at: t.place()}
	if !paramName.MatchString(p.Name) {
		return t.want("a name of letters, digits and underscores (param rate 100 200)")
	}
	if earlier := s.param(p.Name); earlier != nil {
		return t.fail("line %d already declares %s; list all values there", earlier.at.line, p.Name)
	}
	if t.next(); t.done() {
		return t.want("one or more values")
	}
	for !t.done() {
		if slices.Contains(p.Values, t.peek()) {
			return t.fail("the value %s is listed twice; remove one", t.peek())
		}
		if len(p.Values) == paramValuesMax {
			return t.fail("a parameter has at most %d values; list fewer", paramValuesMax)
		}
		p.Values = append(p.Values, t.next())
	}
	p.Value = p.Values[0]
	if v, ok := s.experiment.values[p.Name]; ok {
		if words := splitLine(0, v).left(); len(words) != 1 || words[0] != v {
			return p.at.fail("the value %q for %s is not one word; give a value such as %s", v, p.Name, p.Value)
		}
		p.Value = v
	}
	s.Params = append(s.Params, p)
	return nil
}

const paramValuesMax = 1000

// expand replaces each $NAME in a line's words, and returns the line's text with the same
// replacements. In a scenario without parameters, $ is an ordinary character.
func (s *Scenario) expand(t *tokens, text string) (string, error) {
	if len(s.Params) == 0 || t.peek() == "param" {
		return text, nil
	}
	for i, word := range t.words {
		for _, use := range paramUse.FindAllString(word.text, -1) {
			p := s.param(use[1:])
			if p == nil {
				return "", s.undeclared(place{t.line, word.column}, use)
			}
			p.used = true
		}
		t.words[i].text = s.substitute(word.text)
	}
	return s.substitute(text), nil
}

func (s *Scenario) undeclared(at place, use string) error {
	return at.fail("%s is not a parameter%s; declare it above this line: param %s VALUE …",
		use, suggest.DidYouMean(use[1:], s.paramNames(), "$"), use[1:])
}

// blameParam replaces an error at a word with $NAME, which expand lets pass until a parameter is declared.
func (s *Scenario) blameParam(err error, line *tokens) error {
	var at *ParseError
	if len(s.Params) > 0 || line.peek() == "param" || !errors.As(err, &at) {
		return err
	}
	for _, word := range line.words {
		if use := paramUse.FindString(word.text); use != "" && word.column == at.Column {
			return s.undeclared(place{line.line, word.column}, use)
		}
	}
	return err
}

func (s *Scenario) substitute(text string) string {
	return paramUse.ReplaceAllStringFunc(text, func(use string) string {
		if p := s.param(use[1:]); p != nil {
			return p.Value
		}
		return use
	})
}

// checkParams rejects a parameter that would multiply a sweep's runs without any effect.
func (s *Scenario) checkParams() error {
	for _, p := range s.Params {
		if !p.used {
			return p.at.fail("no later line uses $%s; use the parameter, or remove this line", p.Name)
		}
	}
	return nil
}
