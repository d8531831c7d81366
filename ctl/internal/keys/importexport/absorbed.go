package importexport

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// remnants indexes the text of the keys that an import deletes. An intended deletion removes that text from the file.
// A typing mistake leaves it there, as a part of another name or value.
type remnants struct {
	Target
	names map[string]string // each name in the path of a deleted key, to that key
	words map[clue]string   // to the key that the word comes from
	moved map[string]bool   // the replaced and deleted values, which can move to another key intact
	// leaves maps the last name of a deleted key to that key. A lost separator or line break leaves such a name without
	// a word boundary.
	leaves map[string]string
}

// clue is a word in a value, with the context that makes it unlikely to be a coincidence. One context is set.
type clue struct {
	word    string
	section string // the value replaces this section
	list    string // the value is an item of this list
	next    string // this word follows
}

var (
	wordPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[\pL\pN_]+(?:[.-][\pL\pN_]+)*`) })
	// assignedWord matches a word before the separator of an entry.
	assignedWord = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(` + wordPattern().String() + `)(?: *=|:)`) })
)

// The lengths of the names that are sought inside a word. Shorter names would match by coincidence.
const joinedNameMin, joinedNameMax = 3, 128

func isIndex(name string) bool { return strings.Trim(name, "0123456789") == "" }

// path returns the names of a key below the prefix.
func (t Target) path(key string) []string {
	key = strings.TrimPrefix(key, t.Keys[0].Key)
	if t.separator == "" {
		return []string{key}
	}
	return strings.Split(key, t.separator)
}

func sectionOf(path []string) string { return strings.Join(path, "/") + "/" }

// absorbed describes the lines of the file that still have the text of a key that the import removes.
func (t Target) absorbed(changes []changeset.Change) (list []string) {
	if t.file == nil || len(Deletions(changes)) == 0 {
		return nil
	}
	r, written := t.remnantsOf(changes), map[string]changeset.Change{}
	for _, c := range changes {
		written[c.Key] = c
	}
	for i, e := range t.file.Entries {
		c, ok := written[e.Key]
		if !ok || len(list) == warningsMax {
			continue
		}
		part, lost := "name", cmp.Or(r.inName(c), r.joinedToName(c))
		if lost == "" {
			part, lost = "value", cmp.Or(r.inValue(c), r.joinedToValue(c))
		}
		if lost != "" {
			list = append(list, fmt.Sprintf("line %d: the entry for %s seems to have become a part of the %s of %s: check the punctuation and the indentation",
				t.file.Lines[i], changeset.Text(lost), part, changeset.Text(e.Key)))
		}
	}
	for _, b := range t.file.Bare {
		if lost := r.joinedToName(changeset.Change{Key: b.Key, New: &changeset.Entry{}}); lost != "" && len(list) < warningsMax {
			list = append(list, fmt.Sprintf("line %d: the entry for %s seems to have lost its =: check the line", b.Line, changeset.Text(lost)))
		}
	}
	return list
}

func (t Target) remnantsOf(changes []changeset.Change) remnants {
	r, shortened := remnants{t, map[string]string{}, map[clue]string{}, map[string]bool{}, map[string]string{}}, map[string]bool{}
	for _, key := range Deletions(changes) {
		path := t.path(key)
		shortened[sectionOf(path[:len(path)-1])] = true
		if leaf := path[len(path)-1]; !isIndex(leaf) {
			r.leaves[leaf] = key
		}
		for i, name := range path {
			if !isIndex(name) {
				r.names[name], r.words[clue{word: name, section: sectionOf(path[:i])}] = key, key
			}
		}
	}
	for _, c := range changes {
		if c.Old == nil {
			continue
		}
		r.moved[c.Old.Value] = true
		path, first := t.path(c.Key), wordPattern().FindString(c.Old.Value)
		// A list that loses an item deletes its last index, and changes the items in between.
		if name, parent := path[len(path)-1], sectionOf(path[:len(path)-1]); isIndex(name) && shortened[parent] {
			r.words[clue{word: first, list: parent}], r.words[clue{word: first, section: parent}] = c.Key, c.Key
		} else if c.New == nil {
			r.words[clue{word: name, next: first}] = c.Key
		}
	}
	return r
}

// inName returns a deleted key with a name that is only a part of a name in an added key, or "".
func (r remnants) inName(c changeset.Change) string {
	for _, name := range r.path(c.Key) {
		if c.Old != nil || r.names[name] != "" {
			continue
		}
		for _, word := range wordPattern().FindAllString(name, -1) {
			if key := r.names[word]; key != "" {
				return key
			}
		}
	}
	return ""
}

// inValue returns a key whose text is new in a written value, or "".
func (r remnants) inValue(c changeset.Change) string {
	path, words := r.path(c.Key), wordPattern().FindAllString(c.New.Value, -1)
	section, list := sectionOf(path), sectionOf(path[:len(path)-1])
	if c.Old != nil && len(words) <= len(wordPattern().FindAllString(c.Old.Value, -1)) || r.moved[c.New.Value] {
		return ""
	}
	for i, word := range words {
		clues := []clue{{word: word, section: section}}
		if i > 0 {
			clues = append(clues, clue{word: word, list: list}, clue{word: words[i-1], next: word})
		}
		if j := slices.IndexFunc(clues, func(k clue) bool { return r.words[k] != "" }); j >= 0 {
			return r.words[clues[j]]
		}
	}
	return ""
}

// joinedToName returns a deleted key whose name begins the name of an added key without a value, as in "port8080", or "".
func (r remnants) joinedToName(c changeset.Change) string {
	if c.Old != nil || c.New.Value != "" {
		return ""
	}
	path := r.path(c.Key)
	name := path[len(path)-1]
	for n := min(len(name)-1, joinedNameMax); n >= joinedNameMin; n-- {
		if key := r.leaves[name[:n]]; key != "" {
			return key
		}
	}
	return ""
}

// joinedToValue returns a deleted key that a written value newly assigns, as in "db1PORT=5432", or "".
func (r remnants) joinedToValue(c changeset.Change) string {
	if r.moved[c.New.Value] {
		return ""
	}
	var before map[string]bool
	if c.Old != nil {
		before = r.assignedIn(c.Old.Value)
	}
	for _, key := range slices.Sorted(maps.Keys(r.assignedIn(c.New.Value))) {
		if !before[key] {
			return key
		}
	}
	return ""
}

// assignedIn returns the deleted keys whose names precede a separator in text.
func (r remnants) assignedIn(text string) map[string]bool {
	keys := map[string]bool{}
	for _, match := range assignedWord().FindAllStringSubmatch(text, -1) {
		word := match[1]
		for n := min(len(word), joinedNameMax); n >= joinedNameMin; n-- {
			if key := r.leaves[word[len(word)-n:]]; key != "" {
				keys[key] = true
				break
			}
		}
	}
	return keys
}
