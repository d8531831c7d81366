package options

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/internal/machine"
)

// TestDiskVariable must be "yes" for --test-disk to be accepted, so that a
// mistyped flag alone can't give a member a disk that loses data.
const TestDiskVariable = "HOLDFAST_ALLOW_TEST_DISK"

// Set is the table with values: the configuration that they make, and the
// origin of each.
type Set struct {
	// Config is the configuration that the values make.
	Config server.Config
	// File is the configuration file's path, "" for none.
	File string
	// Version: --version was given; everything else is ignored then.
	Version bool

	flags    *flag.FlagSet
	rows     []*row
	byName   map[string]*row
	formers  []*formerValue
	gates    []formerGate
	warnings []string
	// fileAlone has the file's values as if there were no flags and variables; nil without a file.
	fileAlone *Set
	// passedOver has, by option, the file's value over which a variable won, or the default from a
	// variable over which the file won.
	passedOver map[string]string
	// parsedAs has, by option, the YAML value of each text in the file that looks like a number or a boolean.
	parsedAs map[string]string
	// address returns the machine's address; tests replace it.
	address func() (string, error)
}

// row is an option with its value.
type row struct {
	Option
	group  string
	value  flag.Value
	preset string // the default, as the value prints it
	origin Origin
	text   string // the value as it was given
	// unitless: the file has a bare number for the option.
	unitless bool
}

// Origin is the source of a value.
type Origin struct {
	Kind OriginKind
	Name string // the variable, or the file's path
}

// OriginKind is a kind of place that values come from.
type OriginKind int

// From the weakest to the strongest.
const (
	FromDefault OriginKind = iota
	FromFile
	FromEnv
	FromFlag
)

// String returns the origin as "config show --origin" prints it.
func (o Origin) String() string {
	switch o.Kind {
	case FromFile:
		return "file " + o.Name
	case FromEnv:
		return "env " + o.Name
	case FromFlag:
		return "flag"
	default:
		return strings.TrimSpace("default " + o.Name)
	}
}

// New returns the table with all defaults.
func New() *Set {
	s := &Set{Config: server.DefaultConfig(), byName: map[string]*row{}, passedOver: map[string]string{}, parsedAs: map[string]string{}, address: machine.Address}
	s.flags = flag.NewFlagSet("etcd", flag.ContinueOnError)
	s.flags.SetOutput(io.Discard)
	s.flags.Usage = func() {}
	for _, g := range Table() {
		for _, o := range g.Options {
			s.add(g.Name, o)
		}
	}
	s.addFormer(s.flags)
	s.flags.StringVar(&s.File, "config-file", "", "")
	s.flags.BoolVar(&s.Version, "version", false, "")
	s.flags.StringVar(&s.Config.TestDisk, "test-disk", "", "") // not in the help: only tests of durability use it
	return s
}

func (s *Set) add(group string, o Option) {
	fs := s.flags
	if o.FileOnly {
		fs = flag.NewFlagSet("", flag.ContinueOnError)
	}
	o.bind(fs, &s.Config, o.Name)
	f := fs.Lookup(o.Name)
	r := &row{Option: o, group: group, value: f.Value}
	r.preset = r.value.String()
	f.Value = &flagValue{r}
	s.rows = append(s.rows, r)
	s.byName[o.Name] = r
}

// Bool adds a flag that belongs to a command, not to a member's configuration.
func (s *Set) Bool(name string) *bool { return s.flags.Bool(name, false, "") }

// ParseCommand is Parse for a command that also has operands and flags of its own, in any
// order. It returns the operands.
func (s *Set) ParseCommand(own map[string]flag.Value, args, environ []string) (operands []string, err error) {
	for name, value := range own {
		s.flags.Var(value, name, "")
	}
	for len(args) > 0 {
		if err := s.flags.Parse(args); err != nil {
			return nil, s.explainFlags(args, err)
		}
		if args = s.flags.Args(); len(args) > 0 {
			operands, args = append(operands, args[0]), args[1:]
		}
	}
	return operands, s.Parse(nil, environ)
}

// Parse reads flags, then variables ("NAME=value"), then the file; each sets
// only options that the ones before it left unset. flag.ErrHelp means that help
// was requested.
func (s *Set) Parse(args, environ []string) error {
	if err := s.flags.Parse(args); err != nil {
		return s.explainFlags(args, err)
	}
	if rest := s.flags.Args(); len(rest) > 0 {
		return strayArgument(rest[0])
	}
	if s.Config.TestDisk != "" && !slices.Contains(environ, TestDiskVariable+"=yes") {
		return fmt.Errorf("--test-disk loses data on purpose: it is refused unless the environment variable %s is \"yes\"", TestDiskVariable)
	}
	for _, v := range s.formers {
		if err := s.takeFormer(v); err != nil {
			return err
		}
	}
	if err := s.readEnv(environ); err != nil {
		return err
	}
	if err := s.readFile(); err != nil {
		return err
	}
	if err := errors.Join(s.readDefaults(environ), s.addGates(), s.refuse(), s.keepTLS()); err != nil {
		return err
	}
	s.finish()
	return nil
}

// set gives a value to an option that no stronger origin has set. An empty text
// leaves it unset, as a template without a value does, unless it means something.
func (r *row) set(text string, from Origin) error {
	text = clean(text)
	if r.origin.Kind >= from.Kind || text == "" && !r.takesEmpty() {
		return nil
	}
	if err := r.parse(text); err != nil {
		return plain(err)
	}
	r.origin, r.text = from, text
	return nil
}

// takesEmpty reports whether an empty text is a value of the option.
func (r *row) takesEmpty() bool { return r.preset == "" || r.Empty }

// clean drops the carriage return that a script or a list of variables from
// Windows leaves at the end of a value.
func clean(text string) string { return strings.TrimRight(text, "\r") }

// flagValue is a row as a flag, of which the last of several counts.
type flagValue struct{ *row }

func (v *flagValue) Set(text string) error {
	if clean(text) == "" && !v.takesEmpty() {
		v.origin = Origin{}
		return v.value.Set(v.preset)
	}
	if err := v.parse(clean(text)); err != nil {
		return err
	}
	v.origin, v.text = Origin{Kind: FromFlag}, text
	return nil
}

func (v *flagValue) String() string {
	if v.row == nil { // package flag asks a zero value for its default
		return ""
	}
	return v.value.String()
}

// IsBoolFlag lets package flag accept the flag without a value.
func (v *flagValue) IsBoolFlag() bool { return v.isTruth() }

// plain shortens package strconv's errors, as package flag does.
func plain(err error) error {
	switch text := err.Error(); {
	case strings.HasSuffix(text, ": invalid syntax"):
		return errors.New("parse error")
	case strings.HasSuffix(text, ": value out of range"):
		return errors.New("value out of range")
	default:
		return err
	}
}

// asks reports whether an option was set to something other than its default.
func (r *row) asks() bool {
	return r.origin != (Origin{}) && r.value.String() != r.preset
}

func (s *Set) warn(format string, args ...any) {
	s.warnings = append(s.warnings, fmt.Sprintf(format, args...))
}

func (s *Set) refuse() error {
	for _, r := range s.rows {
		if r.Class == Refused && r.asks() {
			return fmt.Errorf("%s: %s; %s", r.spelling(), r.Why, r.removal())
		}
		if err := r.checkLocalDir(); err != nil {
			return fmt.Errorf("%s: %w", r.spelling(), err)
		}
	}
	// etcd's sample file has "proxy" here, and etcd doesn't check it in files.
	if r := s.byName["discovery-fallback"]; r.value.String() == "proxy" && r.origin.Kind != FromFile {
		return errors.New(`v2 proxy is deprecated, and --discovery-fallback can't be configured as "proxy"`)
	}
	return nil
}

// spelling names an option as the operator wrote it.
func (r *row) spelling() string {
	switch r.origin.Kind {
	case FromFile:
		return r.origin.Name + ": " + r.key()
	case FromEnv:
		return r.origin.Name
	default:
		return "--" + r.Name
	}
}

// removal tells the operator how to take back a value.
func (r *row) removal() string {
	switch r.origin.Kind {
	case FromFile:
		return "remove the key"
	case FromFlag:
		return "remove the flag"
	default:
		return "unset the variable"
	}
}

// finish sets defaults that depend on other values, and collects warnings.
func (s *Set) finish() {
	listen, advertise := s.byName["listen-client-urls"].origin.Kind, s.byName["advertise-client-urls"].origin
	if listen > FromFile && advertise == (Origin{}) {
		s.Config.AdvertiseClientURLs = "" // Start refuses this: localhost is no address for other machines
	}
	s.advertiseMachine()
	s.keepEarlierDirs()
	s.Config.OtherDataDirs = s.otherDataDirs()
	s.Config.Warnings = s.warnings
	for _, r := range s.rows {
		if w := r.warning(); w != "" {
			s.Config.Warnings = append(s.Config.Warnings, w)
		}
	}
	if w := s.durationAsRevisions(); w != "" {
		s.Config.Warnings = append(s.Config.Warnings, w)
	}
}

// durationAsRevisions returns a warning for a retention with a unit of time in the mode revision, or "". Like etcd, the
// member takes the duration's nanoseconds for revisions.
func (s *Set) durationAsRevisions() string {
	retention := s.Config.AutoCompactionRetention
	period, err := time.ParseDuration(retention)
	if s.Config.AutoCompactionMode != "revision" || err != nil || period <= 0 {
		return ""
	}
	return fmt.Sprintf("--auto-compaction-retention=%s keeps %d revisions in the mode revision, so the history may never be compacted; "+
		"set --auto-compaction-mode=periodic, or give a number of revisions", retention, int64(period))
}

// otherDataDirs returns the directories that the member would have with the values in passedOver.
func (s *Set) otherDataDirs() (dirs []string) {
	for _, name := range []string{"data-dir", "wal-dir"} {
		if dir := s.passedOver[name]; dir != "" {
			dirs = append(dirs, dir)
		}
	}
	if name := s.passedOver["name"]; name != "" && s.Config.DataDir == "" {
		dirs = append(dirs, server.DefaultDataDir(name))
	}
	return dirs
}

// warning returns the operator's warning about a value, or "".
func (r *row) warning() string {
	switch {
	case r.origin.Kind == FromDefault:
		return ""
	case r.Deprecated != "":
		return r.Deprecated
	case r.Class == Inert && r.asks():
		return fmt.Sprintf("%s has no effect: %s", r.spelling(), r.Why)
	case r.isPath() && beginsWithTilde(r.text):
		return r.tildeWarning()
	}
	return r.lacksUnit()
}
