package compat

import (
	"reflect"
	"testing"

	"github.com/holdfast-db/holdfast/server"
)

// TestConfigFieldsStay compares the fields and methods of server.Config, which apidiff doesn't see behind the alias.
func TestConfigFieldsStay(t *testing.T) {
	t.Parallel()
	compareWithRelease(t, "config-fields.txt", selectors("Config", reflect.TypeFor[server.Config]()))
}

// selectors lists the exported methods and fields of a struct, and of the structs in its fields: "Config.Name string".
func selectors(path string, structure reflect.Type) (lines []string) {
	for method := range reflect.PointerTo(structure).Methods() {
		lines = append(lines, path+"."+method.Name+"()")
	}
	for field := range structure.Fields() {
		name := path + "." + field.Name
		switch {
		case !field.IsExported():
		case field.Type.Kind() == reflect.Struct:
			lines = append(lines, selectors(name, field.Type)...)
		default:
			lines = append(lines, name+" "+field.Type.String())
		}
	}
	return lines
}
