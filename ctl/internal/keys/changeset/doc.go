// Package changeset reads the history of keys, compares revisions, and changes many keys by compare-and-swap. It is
// the logic behind "holdfast kv" and the console.
//
// Times, authors and the history of a prefix come from Holdfast's history service, which also speeds up the comparison
// of two revisions. Everything else needs only etcd's KV and Watch services. The package requests no key outside the
// scope that the caller names, so a user who may read one prefix can use it. Keys and values are strings of arbitrary
// bytes. Revisions are never enumerated, because a restore makes them jump.
package changeset
