package sim

// Names that programs, scenario files and recorded runs may still use.

// What is the former name of EventKind.
//
// Deprecated: use EventKind.
type What = EventKind

// Who is the former name of Target.
//
// Deprecated: use Target.
type Who = Target

// formerVerbs maps the former names of actions to their current names. A scenario may use either, and a run counts such
// an action under both.
var formerVerbs = map[string]string{
	"curtail": "cut-log",
	"doubt":   "read-back",
	"lure":    "attract-clients",
	"twin":    "second-process",
}

// verbNamed returns the verb with a current or former name, or nil.
func verbNamed(name string) *verb {
	if now, ok := formerVerbs[name]; ok {
		name = now
	}
	return verbs[name]
}

// countAction counts an action that was performed.
func (c Counters) countAction(name string) {
	c.add("action " + name)
	for former, now := range formerVerbs {
		if now == name {
			c.add("action " + former)
		}
	}
}
