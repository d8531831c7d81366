package options

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	yamlv2 "go.yaml.in/yaml/v2"
	"sigs.k8s.io/yaml"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/base/userfile"
)

// readFile sets options from the configuration file: YAML or JSON. Errors name
// the file and the key.
func (s *Set) readFile() error {
	if s.File == "" {
		return nil
	}
	content, err := userfile.Read(s.File)
	if err != nil && beginsWithTilde(s.File) {
		return fmt.Errorf("--config-file: %w; %s", err, tildeRemedy(s.File))
	} else if err != nil {
		return fmt.Errorf("--config-file: %w", err)
	}
	if err := s.readYAML(s.File, content); err != nil {
		return fmt.Errorf("%s: %w", s.File, err)
	}
	s.fileAlone = New()
	_ = s.fileAlone.readYAML(s.File, content) // only an overridden value can be invalid, and the others are still read
	return nil
}

func (s *Set) readYAML(path string, content []byte) error {
	text, err := textfile.Decode(content)
	if err != nil {
		return err
	}
	tree, err := parseYAML(text)
	if err != nil {
		return err
	}
	w := &walk{set: s, path: path}
	w.section("", tree, literals(text))
	for _, v := range w.formers {
		if err := s.takeFormer(v); err != nil {
			w.problem(fmt.Errorf("%w; remove the key, which etcd ignores", err))
		}
	}
	if w.unknown {
		w.problem(errors.New("correct or remove each unknown key"))
	}
	if len(w.problems) > 0 {
		return errors.New(strings.Join(w.problems, "; "))
	}
	return nil
}

// parseYAML reads keys and values.
func parseYAML(text string) (tree map[string]any, err error) {
	lines := strings.Split(text, "\n")
	if err := cmp.Or(checkCharacters(lines), checkAliases(text)); err != nil {
		return nil, err
	}
	asJSON, err := toJSON(text)
	if err != nil {
		return nil, explainYAML(text, err)
	}
	if err := cmp.Or(checkWhole(text), checkBlocks(lines)); err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(asJSON))
	d.UseNumber()
	if err := d.Decode(&tree); err != nil {
		return nil, explainYAML(text, errors.New("not a mapping of keys to values"))
	}
	return tree, nil
}

// toJSON refuses a key that is written twice. The strict parser also refuses a key that overrides a merged one, as
// after "<<: *tls", which is the purpose of a merge.
func toJSON(text string) ([]byte, error) {
	asJSON, err := yaml.YAMLToJSONStrict([]byte(text))
	var written yamlv2.MapSlice // omits merged keys
	if err != nil && yamlv2.Unmarshal([]byte(text), &written) == nil && !repeatsKey(written) {
		return yaml.YAMLToJSON([]byte(text))
	}
	return asJSON, err
}

func repeatsKey(section yamlv2.MapSlice) bool {
	seen := map[string]bool{}
	for _, item := range section {
		inner, _ := item.Value.(yamlv2.MapSlice)
		key := fmt.Sprint(item.Key)
		if seen[key] || repeatsKey(inner) {
			return true
		}
		seen[key] = true
	}
	return false
}

// walk sets options from a file's tree, and gathers everything that is wrong
// with it.
type walk struct {
	set      *Set
	path     string
	formers  []*formerValue
	problems []string
	unknown  bool // a problem is a key without any meaning
}

func (w *walk) problem(err error) {
	if err != nil {
		w.problems = append(w.problems, err.Error())
	}
}

// section sets the options of one section of the file. null and an empty text mean
// "not set".
func (w *walk) section(prefix string, tree map[string]any, written literal) {
	for _, name := range sortedKeys(tree) {
		key, value := w.set.foldCase(prefix, name, tree), tree[name]
		if text, ok := value.(string); value == nil || ok && strings.TrimSpace(text) == "" {
			continue
		}
		if inner, nested := value.(map[string]any); nested && w.set.isSection(key) {
			w.section(key+".", inner, written.keys[name])
			continue
		}
		w.problem(w.value(key, value, written.keys[name].text))
	}
}

// foldCase returns the key that a name in a section stands for. Like etcd, it ignores the case of letters, unless the
// section has several spellings of the name.
func (s *Set) foldCase(prefix, name string, section map[string]any) string {
	key := prefix + strings.ToLower(name)
	if !s.isKnown(key) {
		return prefix + name
	}
	for other := range section {
		if other != name && strings.EqualFold(other, name) {
			return prefix + name
		}
	}
	return key
}

func (w *walk) value(key string, value any, written string) error {
	r := w.set.byKey(key)
	if r == nil {
		return w.former(key, value)
	}
	text, err := r.fromFile(w.set.asWritten(r, value, written))
	if err == nil {
		w.passedOver(r, text)
		_, r.unitless = value.(json.Number)
		err = r.set(text, Origin{FromFile, w.path})
	}
	if err != nil {
		return r.invalidInFile(key, err)
	}
	return nil
}

// invalidInFile adds the key and the remedy to the error of a value.
func (r *row) invalidInFile(key string, err error) error {
	remedy := "correct the value"
	switch {
	case r.Class == Inert || r.Class == Refused:
		remedy = "remove the key, which Holdfast doesn't need"
	case r.isTruth():
		remedy = "write true or false"
	}
	if err = withRemedy(err, remedy); strings.HasPrefix(err.Error(), "invalid value") {
		return fmt.Errorf("%s: %w", key, err)
	}
	return fmt.Errorf("%s: invalid value: %w", key, err)
}

// withRemedy adds a remedy to an error, unless the error already says what to write, as those of units.go do.
func withRemedy(err error, remedy string) error {
	if strings.Contains(err.Error(), "; write ") {
		return err
	}
	return fmt.Errorf("%w; %s", err, remedy)
}

// passedOver warns of a variable that wins over a different value in the file:
// some packages set variables for everybody.
func (w *walk) passedOver(r *row, text string) {
	if r.origin.Kind != FromEnv || text == r.text || text == r.value.String() {
		return
	}
	if r.Secret {
		w.set.warn("%s overrides %s in %s", r.origin.Name, r.key(), w.path)
		return
	}
	w.set.passedOver[r.Name] = text
	w.set.warn("%s=%s overrides %s: %s in %s; unset the variable to use the file", r.origin.Name, r.text, r.key(), text, w.path)
}

// former keeps the value of a former key until all present ones are set.
func (w *walk) former(key string, value any) error {
	i := slices.IndexFunc(w.set.formers, func(v *formerValue) bool { return v.place() == key })
	if i < 0 {
		return w.unknownKey(key)
	}
	v := &formerValue{former: w.set.formers[i].former, from: Origin{FromFile, w.path}, set: true}
	v.text = fmt.Sprint(value)
	if r := w.set.byName[v.now]; r != nil && !v.switches(r) {
		var err error
		if v.text, err = r.fromFile(value); err != nil {
			return r.invalidInFile(key, err)
		}
	}
	w.formers = append(w.formers, v)
	return nil
}

func sortedKeys(tree map[string]any) []string {
	keys := make([]string, 0, len(tree))
	for k := range tree {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

func (s *Set) byKey(key string) *row {
	i := slices.IndexFunc(s.rows, func(r *row) bool { return r.key() == key })
	if i < 0 {
		return nil
	}
	return s.rows[i]
}

// isSection reports whether the file may have keys below this one.
func (s *Set) isSection(key string) bool {
	return slices.ContainsFunc(s.rows, func(r *row) bool { return strings.HasPrefix(r.key(), key+".") })
}

// isKnown reports whether a key is that of an option or a section.
func (s *Set) isKnown(key string) bool { return s.byKey(key) != nil || s.isSection(key) }

func (w *walk) unknownKey(key string) error {
	s := w.set
	if s.isSection(key) {
		return fmt.Errorf("%s: expected a section with keys, found a single value; indent the section's keys below it, or remove the line", key)
	}
	if r := s.byName[key]; r != nil && !r.FileOnly {
		return fmt.Errorf("unknown key %q: in a file the key is %s; move the value there, or remove the key, which etcd ignores", key, r.key())
	}
	if folded := strings.ToLower(key); s.isKnown(folded) { // foldCase has found several spellings
		return fmt.Errorf("key %q repeats %s, because the case of letters is ignored; keep only one of the keys", key, folded)
	}
	if section, name, _ := strings.Cut(key, "."); s.isSection(section) && s.isKnown(name) {
		return fmt.Errorf("unknown key %q: %s doesn't belong to the section %s; unindent the key", key, name, section)
	}
	w.unknown = true
	var keys []string
	for _, r := range s.rows {
		keys = append(keys, r.key())
	}
	return fmt.Errorf("unknown key %q%s", key, suggest.DidYouMean(key, keys, ""))
}

// fromFile writes a value as on the command line. Durations are whole
// nanoseconds, as in etcd's files, or texts such as "10m".
func (r *row) fromFile(value any) (string, error) {
	switch v := value.(type) {
	case string:
		return v, nil
	case bool:
		return fmt.Sprint(v), nil
	case json.Number:
		return r.number(v)
	case []any:
		if len(v) == 0 {
			return "", nil
		}
		if _, ok := r.value.(*listValue); !ok {
			return "", r.unexpectedList(v)
		}
		parts := make([]string, len(v))
		for i, item := range v {
			text, ok := item.(string)
			if !ok || strings.Contains(text, ",") {
				return "", fmt.Errorf("list item %d must be a string without commas: %v", i+1, item)
			}
			parts[i] = text
		}
		return strings.Join(parts, ","), nil
	default:
		return "", fmt.Errorf("expected a single value, found a section with keys")
	}
}

// unexpectedList returns the error for a list in place of a single value. As in etcd, several URLs are one string.
func (r *row) unexpectedList(list []any) error {
	err := errors.New("expected a single value, found a list")
	if !strings.HasSuffix(r.Name, "-urls") && r.Name != "initial-cluster" {
		return err
	}
	items := make([]string, len(list))
	for i, item := range list {
		text, ok := item.(string)
		if !ok {
			return fmt.Errorf("%w; write one string, with commas between the items", err)
		}
		items[i] = text
	}
	return fmt.Errorf("%w; write one string with commas: %s: %q", err, r.key(), strings.Join(items, ","))
}

func (r *row) number(n json.Number) (string, error) {
	if !r.isDuration() {
		return n.String(), nil
	}
	ns, err := n.Int64()
	if err != nil {
		return "", fmt.Errorf(`%s: a duration must be an integer number of nanoseconds, or a string such as "10m"`, n)
	}
	return time.Duration(ns).String(), nil
}

// lacksUnit returns a warning for a duration that the file gives as a number too small to be meant
// as nanoseconds, and otherwise "".
func (r *row) lacksUnit() string {
	if !r.unitless || r.origin.Kind != FromFile || !r.isDuration() {
		return ""
	}
	d, _ := time.ParseDuration(r.text) // written by number
	if d <= 0 || d >= time.Millisecond {
		return ""
	}
	return fmt.Sprintf("%s: %[2]d has no unit and means %[2]d nanoseconds; write the unit, such as %[2]ds or %[2]dms", r.spelling(), int64(d))
}

func (r *row) isDuration() bool { return holds[time.Duration](r) }

func (r *row) isTruth() bool { return holds[bool](r) }

// holds reports whether an option's values have a type.
func holds[T any](r *row) bool {
	getter, ok := r.value.(flag.Getter)
	if !ok {
		return false
	}
	_, ok = getter.Get().(T)
	return ok
}
