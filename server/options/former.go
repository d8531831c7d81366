package options

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
)

// former is a name that etcd had in 3.2 or later and has no more. It is taken
// wherever etcd took it, and a warning says what replaced it. A present name at
// the same place wins.
type former struct {
	name string // of the flag and, in capitals, of the variable; "" if there was none
	key  string // in the file; "" means name, "-" that there was none
	now  string // name of the option that takes the value; "" for none
	// gate is the feature gate that the value switches, in --feature-gates.
	gate string
	// why completes "it has no effect", if no option takes the value.
	why string
	// truth: the flag needs no value.
	truth bool
}

// place returns the key in the file, "" for none.
func (f *former) place() string {
	switch f.key {
	case "":
		return f.name
	case "-":
		return ""
	}
	return f.key
}

// formerValue is a former name's value as found, until all present names are read.
type formerValue struct {
	former
	text string
	from Origin
	set  bool
}

// Set and String make it a flag.Value.
func (v *formerValue) Set(text string) error {
	v.text, v.set, v.from = text, true, Origin{Kind: FromFlag}
	return nil
}

func (v *formerValue) String() string { return v.text }

// IsBoolFlag lets package flag accept the flag without a value.
func (v *formerValue) IsBoolFlag() bool { return v.truth }

// spelling names the setting as the operator wrote it.
func (v *formerValue) spelling() string {
	switch v.from.Kind {
	case FromFile:
		return v.from.Name + ": " + v.place()
	case FromEnv:
		return v.from.Name
	default:
		return "--" + v.name
	}
}

func (s *Set) addFormer(fs *flag.FlagSet) {
	for _, f := range formerNames() {
		v := &formerValue{former: f}
		s.formers = append(s.formers, v)
		if f.name != "" {
			fs.Var(v, f.name, "")
		}
	}
}

// takeFormer gives a former name's value to the option that replaced it.
func (s *Set) takeFormer(v *formerValue) error {
	text := clean(v.text)
	if !v.set || text == "" {
		return nil
	}
	if v.now == "" {
		s.warn("%s has no effect: %s", v.spelling(), v.why)
		return nil
	}
	r := s.byName[v.now]
	if r.FileOnly && v.from.Kind == FromEnv {
		if text == r.preset {
			return nil
		}
		s.warn("%s has no effect: %s", v.spelling(), r.Why)
		return nil
	}
	if also := caClients[v.name]; also != "" && v.from.Kind == FromEnv {
		// A variable that nobody has read since etcd 3.3 must not shut clients out.
		s.warn("%s has no effect: set %s and %s", v.spelling(), r.Env(), s.byName[also].Env())
		return nil
	}
	value, err := v.translate(r, text)
	if err != nil {
		return fmt.Errorf("%s: invalid value %q: %w", v.spelling(), text, err)
	}
	if v.name != v.now {
		s.warn("%s is an obsolete etcd setting: it was replaced by %s", v.spelling(), r.spelledLike(v.from, value))
	}
	if value == "" {
		return nil
	}
	if v.gate != "" {
		s.gates = append(s.gates, formerGate{v.gate, value, v.from})
		return nil
	}
	if err := r.set(value, v.from); err != nil {
		return fmt.Errorf("%s: invalid value %q: %w", v.spelling(), text, err)
	}
	if also := caClients[v.name]; also != "" {
		return s.byName[also].set("true", v.from)
	}
	return nil
}

// switches reports whether the former setting was a switch and its successor is none.
func (f *former) switches(r *row) bool { return f.truth && !r.isTruth() }

// translate returns the value in the terms of the option that replaced the
// former name; "" changes nothing.
func (v *formerValue) translate(r *row, text string) (string, error) {
	if !v.switches(r) {
		return text, nil
	}
	on, err := strconv.ParseBool(text)
	switch {
	case err != nil:
		return "", fmt.Errorf("parse error")
	case v.gate != "":
		return fmt.Sprintf("%s=%t", v.gate, on), nil
	case on: // --debug
		return "debug", nil
	}
	return "", nil
}

// formerGate is a feature gate that had a setting of its own.
type formerGate struct {
	name, value string // the value is NAME=true or NAME=false
	from        Origin
}

// addGates adds the gates of former flags to --feature-gates, whatever that option's origin. A gate that the list
// already has keeps its value, so the stronger of two origins, which comes first, wins.
func (s *Set) addGates() error {
	r := s.byName["feature-gates"]
	for _, g := range s.gates {
		list := r.value.String()
		if strings.Contains(","+strings.ReplaceAll(list, " ", ""), ","+g.name+"=") {
			continue
		}
		if err := r.value.Set(strings.TrimPrefix(list+","+g.value, ",")); err != nil {
			return plain(err)
		}
		if r.origin.Kind == FromDefault {
			r.origin = g.from
		}
	}
	return nil
}

// spelledLike names an option with a value as at another setting's place.
func (r *row) spelledLike(from Origin, value string) string {
	switch {
	case from.Kind == FromFile && value == "":
		return r.key()
	case from.Kind == FromFile:
		return r.key() + ": " + value
	case from.Kind == FromEnv && value == "":
		return r.Env()
	case from.Kind == FromEnv:
		return r.Env() + "=" + value
	case value == "":
		return "--" + r.Name
	}
	return "--" + r.Name + "=" + value
}
