package fileformat

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

const (
	exportMark   = "holdfast_export" // the field that identifies an export, with the version of the format
	binarySuffix = "_base64"
)

// record is a mapping with known fields. Its methods keep the first error in err.
type record struct {
	at     *yaml.Node
	fields map[string]*yaml.Node
	err    error
}

// record reads a mapping. If known names are given, any other field is an error.
func (r *reader) record(n *yaml.Node, known ...string) *record {
	list, err := r.fields(n, 1)
	rec := &record{n, map[string]*yaml.Node{}, err}
	for _, f := range list {
		rec.fields[f.name] = f.value
		if len(known) > 0 && !slices.Contains(known, f.name) {
			rec.fail(errorAt(f.at, "unknown field %s: use one of %s", shown(f.name), strings.Join(known, ", ")))
		}
	}
	return rec
}

func (rec *record) fail(err error) {
	if rec.err == nil {
		rec.err = err
	}
}

func (rec *record) require(name string) {
	if rec.fields[name] == nil {
		rec.fail(errorAt(rec.at, "the field %s is missing: add it", name))
	}
}

// text returns a field as typed, or "" if it is absent.
func (rec *record) text(name string) string {
	if rec.fields[name] == nil {
		return ""
	}
	s, err := scalar(rec.fields[name])
	rec.fail(err)
	return s
}

// base64 returns a decoded field, or "" if it is absent or null.
func (rec *record) base64(name string) string {
	if n := rec.fields[name]; n == nil || n.Tag == "!!null" {
		return ""
	}
	s, err := decodeBase64(rec.fields[name], rec.text(name))
	rec.fail(err)
	return s
}

// bytes returns a required field of an export, which is either text or base64.
func (rec *record) bytes(name string) string {
	binary := rec.fields[name+binarySuffix]
	if binary == nil {
		rec.require(name)
		return rec.text(name)
	}
	if rec.fields[name] != nil {
		rec.fail(errorAt(binary, "both %s and %s%s are given: remove one of them", name, name, binarySuffix))
	}
	return rec.base64(name + binarySuffix)
}

// lease returns the lease ID, or 0 if there is none.
func (rec *record) lease(base int) int64 {
	text := rec.text("lease")
	id, err := strconv.ParseInt(text, base, 64)
	if err != nil && text != "" {
		rec.fail(errorAt(rec.fields["lease"], "%s is not a lease ID: correct or remove the field", shown(text)))
	}
	return id
}

// each adds the entry that read makes of each item of a list.
func (r *reader) each(list *yaml.Node, known []string, read func(*record) changeset.Entry) error {
	if list.Kind != yaml.SequenceNode {
		return errorAt(list, "expected a list of keys")
	}
	for _, item := range list.Content {
		rec := r.record(item, known...)
		e := read(rec)
		if rec.err == nil {
			rec.fail(r.add(item, e))
		}
		if rec.err != nil {
			return rec.err
		}
	}
	return nil
}

func (r *reader) export(root *yaml.Node) error {
	if v := child(root, exportMark); v != nil && v.Value != "1" {
		return errorAt(v, "%s is %s, but this program reads only format version 1: use the holdfast that wrote the file, or correct the field", exportMark, shown(v.Value))
	}
	top := r.record(root, exportMark, "prefix", "prefix"+binarySuffix, "keys", "revision")
	top.require(exportMark)
	if top.err == nil && top.fields["revision"] == nil {
		return errors.New("the export lacks its last field, revision, so the file is probably truncated: export again")
	}
	top.require("keys")
	r.Prefix = top.bytes("prefix")
	if top.err != nil {
		return top.err
	}
	known := []string{"key", "value", "key" + binarySuffix, "value" + binarySuffix, "lease"}
	return r.each(top.fields["keys"], known, func(rec *record) changeset.Entry {
		e := changeset.Entry{Key: rec.bytes("key"), Value: rec.bytes("value"), Lease: rec.lease(16)}
		if !strings.HasPrefix(e.Key, r.Prefix) {
			rec.fail(errorAt(rec.at, "key %s is outside the export's prefix %s: correct the key or the prefix", shown(e.Key), shown(r.Prefix)))
		}
		return e
	})
}

var errHeadlessExport = errors.New(`the file looks like an export that lacks its first line, "` + exportMark +
	`: 1": export again or restore the start of the file, or pass --format nested to import the fields as settings`)

// isHeadlessExport reports whether root has the last fields of an export, and no other fields.
func isHeadlessExport(root *yaml.Node) bool {
	has := func(n *yaml.Node, name string) bool {
		return child(n, name) != nil || child(n, name+binarySuffix) != nil
	}
	fields, keys := 2, child(root, "keys")
	if has(root, "prefix") {
		fields++
	}
	if keys == nil || keys.Kind != yaml.SequenceNode || child(root, "revision") == nil || len(root.Content) != 2*fields {
		return false
	}
	if len(keys.Content) == 0 {
		return has(root, "prefix")
	}
	return has(keys.Content[0], "key") && has(keys.Content[0], "value")
}

func (r *reader) etcdctl(root *yaml.Node) error {
	top := r.record(root)
	r.Partial = top.text("more") == "true"
	if top.err != nil || top.fields["kvs"] == nil {
		return top.err
	}
	values := false // etcdctl omits an empty value
	err := r.each(top.fields["kvs"], []string{"key", "value", "create_revision", "mod_revision", "version", "lease"}, func(rec *record) changeset.Entry {
		rec.require("key")
		values = values || rec.fields["value"] != nil
		return changeset.Entry{Key: rec.base64("key"), Value: rec.base64("value"), Lease: rec.lease(10)}
	})
	if err == nil && !values && len(r.Entries) > 0 {
		return errors.New("no key has a value, as after etcdctl get --keys-only: omit that flag, or use holdfast kv export if all values are empty")
	}
	return err
}

func (r *reader) consul(root *yaml.Node) error {
	if root.Kind == yaml.SequenceNode && len(root.Content) > 0 && child(root.Content[0], "key") == nil {
		return errorAt(root, "the file is a list, but not the output of consul kv export: put the list under a name")
	}
	err := r.each(root, []string{"key", "value", "flags", "namespace", "partition"}, func(rec *record) changeset.Entry {
		rec.require("key")
		rec.require("value")
		rec.require("flags") // without it, nothing says that the values are base64
		if rec.text("flags") != "0" {
			r.Flagged++
		}
		return changeset.Entry{Key: rec.text("key"), Value: rec.base64("value")}
	})
	if fault := (*Error)(nil); errors.As(err, &fault) && len(r.Entries) == 0 {
		fault.Cause += `. A list is read as Consul's export, with values in base64; write other keys as {"name": "value"}`
	}
	return err
}
