package value

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Source writes values as Go expressions for a file of one package. Such a file compiles only if that package can name
// the values' types and fields.
type Source struct {
	Package   string
	path      string
	qualifier *regexp.Regexp
	imports   map[string]bool
	texts     map[string]int // the numbers of the constants for long strings, which a run repeats often
}

// NewSource returns a Source for the package of a named type, or of a pointer to such a type.
func NewSource(t reflect.Type) *Source {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	name, _, _ := strings.Cut(t.String(), ".")
	// The arguments of a generic type have whole paths.
	qualifier := regexp.MustCompile(`([\w.-]+/)*\b` + regexp.QuoteMeta(name) + `\.|([\w.-]+/)+`)
	return &Source{name, t.PkgPath(), qualifier, map[string]bool{}, map[string]int{}}
}

// Of returns an expression with the type and the contents of v.
func (s *Source) Of(v any) string { return s.expression(reflect.ValueOf(v), true) }

// Imports returns the lines of the imports that the expressions so far need.
func (s *Source) Imports() (lines string) {
	for _, path := range slices.Sorted(maps.Keys(s.imports)) {
		lines += "\t" + strconv.Quote(path) + "\n"
	}
	return lines
}

// Declarations returns the constants that the expressions so far need.
func (s *Source) Declarations() string {
	lines := make([]string, len(s.texts))
	for text, n := range s.texts {
		lines[n-1] = fmt.Sprintf("\nconst replayText%d = %q\n", n, text)
	}
	return strings.Join(lines, "")
}

func (s *Source) name(t reflect.Type) string {
	switch kind := t.Kind(); {
	case t.PkgPath() != "" && t.PkgPath() != s.path:
		s.imports[t.PkgPath()] = true
	case t.Name() == "" && (kind == reflect.Slice || kind == reflect.Array || kind == reflect.Pointer || kind == reflect.Map):
		s.name(t.Elem())
	}
	return s.qualifier.ReplaceAllString(t.String(), "")
}

func (s *Source) text(text string) string {
	if len(text) <= runesShown {
		return strconv.Quote(text)
	}
	if s.texts[text] == 0 {
		s.texts[text] = len(s.texts) + 1
	}
	return fmt.Sprint("replayText", s.texts[text])
}

// expression may return an untyped constant unless typed is set.
func (s *Source) expression(v reflect.Value, typed bool) string {
	var parts []string
	switch kind := v.Kind(); {
	case !v.IsValid():
		return "nil"
	case kind == reflect.Interface:
		return s.expression(v.Elem(), true)
	case scalar(kind) && typed:
		return s.name(v.Type()) + "(" + s.expression(v, false) + ")"
	case kind == reflect.String:
		return s.text(v.String())
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10)
	case scalar(kind):
		return fmt.Sprintf("%#v", v)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if !v.Field(i).IsZero() {
				parts = append(parts, v.Type().Field(i).Name+": "+s.expression(v.Field(i), false))
			}
		}
	case kind != reflect.Array && v.IsNil():
		return "(" + s.name(v.Type()) + ")(nil)"
	case kind == reflect.Pointer:
		return "new(" + s.expression(v.Elem(), true) + ")"
	case kind == reflect.Map:
		for it := v.MapRange(); it.Next(); {
			parts = append(parts, s.expression(it.Key(), false)+": "+s.expression(it.Value(), false))
		}
		slices.Sort(parts)
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return s.name(v.Type()) + "(" + s.text(string(v.Bytes())) + ")"
	default:
		for i := range v.Len() {
			parts = append(parts, s.expression(v.Index(i), false))
		}
	}
	return s.name(v.Type()) + "{" + strings.Join(parts, ", ") + "}"
}
