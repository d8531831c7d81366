package syntax

import (
	"errors"
	"regexp"
	"slices"
	"sync"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
)

// Param is a parameter, declared by "param NAME VALUE …".
type Param struct {
	Name   string
	Values []string
	Value  string // replaces $NAME
	at     Place
	used   bool
}

// Params holds the parameters that a file has declared so far.
type Params struct {
	Declared []Param
	Given    map[string]string // overrides the first declared value, by name
}

var (
	paramName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_]*$`) })
	paramUse  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\$[A-Za-z][A-Za-z0-9_]*`) })
)

const paramValuesMax = 1000

// Find returns a declared parameter, or nil.
func (s *Params) Find(name string) *Param {
	if i := slices.IndexFunc(s.Declared, func(p Param) bool { return p.Name == name }); i >= 0 {
		return &s.Declared[i]
	}
	return nil
}

// Names returns the declared names.
func (s *Params) Names() (names []string) {
	for _, p := range s.Declared {
		names = append(names, p.Name)
	}
	return names
}

// Declare parses the arguments of "param".
func (s *Params) Declare(t *Line) error {
	p := Param{Name: t.Peek(), at: t.Place()}
	if !paramName().MatchString(p.Name) {
		return t.Want("a name of letters, digits and underscores (param rate 100 200)")
	}
	if earlier := s.Find(p.Name); earlier != nil {
		return t.Fail("line %d already declares %s; list all values there", earlier.at.Line, p.Name)
	}
	t.Next()
	if t.Done() {
		return t.Want("one or more values")
	}
	for !t.Done() {
		if slices.Contains(p.Values, t.Peek()) {
			return t.Fail("the value %s is listed twice; remove one", t.Peek())
		}
		if len(p.Values) == paramValuesMax {
			return t.Fail("a parameter has at most %d values; list fewer", paramValuesMax)
		}
		p.Values = append(p.Values, t.Next())
	}
	p.Value = p.Values[0]
	if v, ok := s.Given[p.Name]; ok {
		if words := Split(0, v).Rest(); len(words) != 1 || words[0] != v {
			return p.at.Fail("the value %q for %s is not one word; give a value such as %s", v, p.Name, p.Value)
		}
		p.Value = v
	}
	s.Declared = append(s.Declared, p)
	return nil
}

// Expand replaces each $NAME in a line's words, and returns the line's text with the same
// replacements. In a scenario without parameters, $ is an ordinary character.
func (s *Params) Expand(t *Line, text string) (string, error) {
	if len(s.Declared) == 0 || t.Peek() == "param" {
		return text, nil
	}
	for i, word := range t.Words {
		for _, use := range paramUse().FindAllString(word.Text, -1) {
			p := s.Find(use[1:])
			if p == nil {
				return "", s.undeclared(word.Place, use)
			}
			p.used = true
		}
		t.Words[i].Text = s.substitute(word.Text)
	}
	return s.substitute(text), nil
}

func (s *Params) undeclared(at Place, use string) error {
	return at.Fail("%s is not a parameter%s; declare it above this line: param %s VALUE …",
		use, suggest.DidYouMean(use[1:], s.Names(), "$"), use[1:])
}

// Blame replaces an error at a word with $NAME, which Expand lets pass until a parameter is declared.
func (s *Params) Blame(err error, line *Line) error {
	var at *Error
	if len(s.Declared) > 0 || line.Peek() == "param" || !errors.As(err, &at) {
		return err
	}
	for _, word := range line.Words {
		if use := paramUse().FindString(word.Text); use != "" && word.Column == at.Column {
			return s.undeclared(word.Place, use)
		}
	}
	return err
}

func (s *Params) substitute(text string) string {
	return paramUse().ReplaceAllStringFunc(text, func(use string) string {
		if p := s.Find(use[1:]); p != nil {
			return p.Value
		}
		return use
	})
}

// CheckUsed rejects a parameter that would multiply a sweep's runs without any effect.
func (s *Params) CheckUsed() error {
	for _, p := range s.Declared {
		if !p.used {
			return p.at.Fail("no later line uses $%s; use the parameter, or remove this line", p.Name)
		}
	}
	return nil
}
