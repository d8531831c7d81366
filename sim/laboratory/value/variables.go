package value

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// The limits of Variables. A collection with an item for each member is shown completely.
const (
	itemsShown  = 10
	partsLevels = 4
	lengthName  = "length"
)

// Variables describes the state of a Node, by names such as "term" or "log[7]". A long list has its length and its last
// items. Unlike Text, Variables accepts any value, including a cycle. special returns the text of a value that needs
// its own form, or "" to omit that value.
func Variables(node any, special func(reflect.Value) (string, bool)) map[string]string {
	all := map[string]string{}
	root := partOf(reflect.ValueOf(node), special, 0)
	if root.parts == nil {
		root.flatten("state", all)
	}
	for _, p := range root.parts {
		p.flatten(p.name, all)
	}
	return all
}

// part is a text, or else a collection of parts.
type part struct {
	name, text string
	parts      []part
	list       bool // the parts are all items of a list
}

func partOf(v reflect.Value, special func(reflect.Value) (string, bool), level int) (p part) {
	for i := 0; i < partsLevels && (v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface); i++ {
		v = v.Elem()
	}
	if !v.IsValid() {
		return part{text: "nil"}
	}
	add := func(name string, item reflect.Value) {
		if inner := partOf(item, special, level+1); inner.text != "" || inner.parts != nil {
			inner.name = name
			p.parts = append(p.parts, inner)
		}
	}
	own, isSpecial := special(v)
	switch kind := v.Kind(); {
	case isSpecial:
		return part{text: own}
	case v.Type() == reflect.TypeFor[json.Number]():
		return part{text: Shorten(v.String())}
	case (kind == reflect.String || kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8) && v.Len() > runesShown:
		return part{text: fmt.Sprintf("%s… (%d bytes)", text(v.Slice(0, runesShown/2), 0), v.Len())}
	case scalar(kind), kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return part{text: text(v, 0)}
	case level >= partsLevels:
		return part{text: "…"}
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.Anonymous && field.Type.Kind() == reflect.Struct {
				p.parts = append(p.parts, partOf(v.Field(i), special, level).parts...)
			} else {
				add(field.Name, v.Field(i))
			}
		}
	case kind == reflect.Slice, kind == reflect.Array:
		if p.list = v.Len() <= itemsShown; !p.list {
			add(lengthName, reflect.ValueOf(v.Len()))
		}
		for i := max(0, v.Len()-itemsShown); i < v.Len(); i++ {
			add(strconv.Itoa(i), v.Index(i))
		}
	case kind == reflect.Map && v.Len() > 2*itemsShown && level > 0:
		add(lengthName, reflect.ValueOf(v.Len()))
	case kind == reflect.Map:
		for it := v.MapRange(); it.Next(); {
			add(strings.Trim(partOf(it.Key(), special, level+1).inline(), `"`), it.Value())
		}
		slices.SortFunc(p.parts, func(a, b part) int { return cmp.Compare(a.name, b.name) })
	default:
		return part{text: kind.String()}
	}
	if p.parts == nil {
		p.text = p.inline()
	}
	return p
}

func (p part) inline() string {
	var texts []string
	for _, inner := range p.parts {
		if p.list {
			texts = append(texts, inner.inline())
		} else {
			texts = append(texts, inner.name+":"+inner.inline())
		}
	}
	if p.list {
		return "[" + strings.Join(texts, " ") + "]"
	}
	return cmp.Or(p.text, "{"+strings.Join(texts, " ")+"}")
}

// flatten adds a collection of texts, or a numbered item, as one variable, and the parts of any other collection separately.
func (p part) flatten(name string, all map[string]string) {
	if strings.HasSuffix(name, "]") || !slices.ContainsFunc(p.parts, func(inner part) bool { return inner.parts != nil }) {
		all[name] = p.inline()
		return
	}
	if p.list {
		all[name+"."+lengthName] = strconv.Itoa(len(p.parts))
	}
	for _, inner := range p.parts {
		if _, err := strconv.Atoi(inner.name); err == nil {
			inner.flatten(name+"["+inner.name+"]", all)
		} else {
			inner.flatten(name+"."+inner.name, all)
		}
	}
}

// Changes lists the differences between two results of Variables. counted reports that they are only steps of 1.
func Changes(before, after map[string]string) (changes []string, counted bool) {
	counted, changed := true, map[string]bool{}
	root := func(name string) string { return name[:strings.IndexAny(name+".", ".[")] }
	for name, now := range after {
		old, existed := before[name]
		if old == now {
			continue
		}
		a, errA := strconv.ParseInt(old, 10, 64)
		b, errB := strconv.ParseInt(now, 10, 64)
		counted, changed[root(name)] = counted && errA == nil && errB == nil && (a == b+1 || b == a+1), true
		if existed {
			changes = append(changes, name+": "+old+" → "+now)
		} else {
			changes = append(changes, name+" = "+now)
		}
	}
	for name := range before {
		if after[name] == "" && !changed[root(name)] { // otherwise a list's length tells
			changes, counted = append(changes, name+" is removed"), false
		}
	}
	slices.Sort(changes)
	return changes, counted
}

// Summary lists a result of Variables on one line, without the entries of a log, which are the items with a string.
func Summary(variables map[string]string) string {
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if !strings.HasSuffix(name, "]") || !strings.Contains(variables[name], `"`) {
			texts = append(texts, name+" = "+variables[name])
		}
	}
	return strings.Join(texts, ", ")
}
