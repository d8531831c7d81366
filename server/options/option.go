package options

import (
	"flag"
	"strings"

	"github.com/holdfast-db/holdfast/server"
)

// Class says how Holdfast treats one of etcd's flags.
type Class int

const (
	// Honoured: the flag has the same meaning as in etcd.
	Honoured Class = iota
	// Adapted: the flag has Holdfast's nearest equivalent effect, which Why describes.
	Adapted
	// Inert: it is accepted without effect; Why says why nothing is missed.
	Inert
	// Refused: any value but the default is an error; Why gives the alternative.
	Refused
)

// Option is a row of the table.
type Option struct {
	// Name is the flag's name. The variable is ETCD_ and the name in capitals.
	Name string
	// Key is the option's place in the file, parts joined by dots; "" means
	// Name.
	Key string
	// FileOnly options are no flags.
	FileOnly bool
	// Class and Why describe the option's effect in Holdfast, and Help its purpose.
	Class Class
	Why   string
	Help  string
	// Deprecated replaces the warning that the option would give.
	Deprecated string
	// Default, if set, is shown in the help instead of the option's initial value.
	Default string
	// Secret values are not shown.
	Secret bool
	// Empty: an empty text is a value of its own, where the default is another one.
	Empty bool

	bind binder
}

// Group is a section of the help, as etcd's has them.
type Group struct {
	Name    string
	Options []Option
}

// Ours is the name of the group of flags that etcd doesn't have.
const Ours = "Holdfast"

// Table returns every option, in the order of etcd's help.
func Table() []Group {
	return []Group{
		{"Member", member()},
		{"Clustering", clustering()},
		{"Security", security()},
		{"Auth", auth()},
		{"Profiling and Monitoring", monitoring()},
		{"Logging", logging()},
		{"Distributed tracing", distributedTracing()},
		{"Features", features()},
		{"Unsafe feature", unsafeFeatures()},
		{Ours, ours()},
	}
}

// EnvPrefix begins the names of variables.
const EnvPrefix = "ETCD_"

// Env returns the name of the variable.
func (o *Option) Env() string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(o.Name, "-", "_"))
}

// key returns the option's place in the file.
func (o *Option) key() string {
	if o.Key != "" {
		return o.Key
	}
	return o.Name
}

// binder defines the flag over its field of the configuration, whose value is
// the default.
type binder func(fs *flag.FlagSet, c *server.Config, name string)
