// Package changeset reads the history of keys, compares revisions, and changes many keys by compare-and-swap. It is
// the logic behind "holdfast kv" and the console.
//
// The package uses only etcd's KV and Watch services, and requests no key outside the scope that the caller names, so
// a user who may read one prefix can use it. Keys and values are strings of arbitrary bytes. Revisions are never
// enumerated, because a restore makes them jump.
package changeset
