package value

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Limits of a text.
const (
	elementsShown = 4
	runesShown    = 40
	levelsShown   = 8
)

// Kind returns the result of the value's Kind method, or else the capitalized name of its type.
func Kind(v any) string {
	if k, ok := v.(interface{ Kind() string }); ok {
		return k.Kind()
	}
	t := reflect.TypeOf(v)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	name := cmp.Or(t.Name(), t.Kind().String())
	_, size := utf8.DecodeRuneInString(name)
	return strings.ToUpper(name[:size]) + name[size:]
}

// Text returns the result of the value's String method, or else its kind and an abbreviation of its contents.
func Text(v any) string {
	if _, ok := v.(fmt.Stringer); ok {
		return fmt.Sprint(v)
	}
	return Kind(v) + " " + text(reflect.ValueOf(v), 0)
}

// Shorten abbreviates a long string.
func Shorten(s string) string {
	if short := fmt.Sprintf("%.*s", runesShown, s); len(short) < len(s) {
		return short + "…"
	}
	return s
}

func text(v reflect.Value, level int) string {
	var parts []string
	switch kind := v.Kind(); {
	case !v.IsValid():
		return "nil"
	case level > levelsShown:
		return "…"
	case kind == reflect.String:
		return strconv.Quote(Shorten(v.String()))
	case kind == reflect.Pointer, kind == reflect.Interface:
		return text(v.Elem(), level+1)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, v.Type().Field(i).Name+":"+text(v.Field(i), level+1))
		}
		return "{" + strings.Join(parts, " ") + "}"
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && utf8.Valid(v.Bytes()):
		return strconv.Quote(Shorten(string(v.Bytes()[:min(v.Len(), (runesShown+1)*utf8.UTFMax)])))
	case kind == reflect.Slice, kind == reflect.Array:
		for i := range min(v.Len(), elementsShown) {
			parts = append(parts, text(v.Index(i), level+1))
		}
	case kind == reflect.Map:
		for it := v.MapRange(); it.Next(); {
			parts = append(parts, text(it.Key(), level+1)+":"+text(it.Value(), level+1))
		}
		slices.Sort(parts)
	default:
		return fmt.Sprint(v)
	}
	if v.Len() > elementsShown {
		parts = append(parts[:elementsShown], fmt.Sprintf("and %d more", v.Len()-elementsShown))
	}
	return "[" + strings.Join(parts, " ") + "]"
}
