package sim

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
)

// Param is a parameter of a scenario, declared by "param NAME VALUE …". Later lines use $NAME.
type Param struct {
	Name   string
	Values []string // as declared; a sweep runs each
	Value  string   // in this Scenario
}

// ParseScenarioWith is [ParseScenario] with values for parameters, by name. A value need not be
// among the declared values. A parameter without a value gets its first declared value.
func ParseScenarioWith(text string, values map[string]string) (*Scenario, error) {
	return parseWithParams(text, values, nil)
}

func parseWithParams(text string, values map[string]string, foreign *foreignScenario) (*Scenario, error) {
	s, err := parseScenario(text, values, foreign)
	if err != nil {
		return nil, publicError(err)
	}
	for _, p := range s.params.Declared {
		s.Params = append(s.Params, Param{p.Name, p.Values, p.Value})
	}
	var unknown []string
	for name := range values {
		if s.params.Find(name) == nil {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) > 0 {
		name := slices.Min(unknown)
		return nil, fmt.Errorf("the scenario has no parameter %q%s; use a name from its param lines", name, suggest.DidYouMean(name, s.params.Names(), ""))
	}
	return s, nil
}
