// Package fileformat writes and reads keys as an export in JSON or YAML, and as .env, .properties and TOML files. It also
// writes and reads nested JSON and YAML, and reads the output of "etcdctl get -w json" and "consul kv export".
//
// An export has this form in both syntaxes:
//
//	holdfast_export: 1
//	prefix: "/app/"
//	keys:
//	  - key: "/app/name"
//	    value: "shop"
//	  - key: "/app/logo"
//	    value_base64: "iVBORw=="
//	    lease: "694d7a2f3c1e0b05"
//	revision: 42
//
// The prefix, a key or a value that is not text has a field with the suffix _base64 instead. The revision is last and
// is required, because a truncated YAML file is still valid YAML, and a pruning import would delete the missing keys.
//
// Every syntax is parsed into YAML's node tree, which keeps each scalar as typed and with its position. No variable
// is expanded.
//
// The parsers of YAML and TOML return trees that keep scalars as they were typed. Package jsonc keeps offsets and,
// unlike hujson, has no recursion. The files .env have their own short reader, because godotenv always expands $NAME,
// and go-envparse cuts abc#1 to abc.
package fileformat
