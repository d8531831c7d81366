// Package console implements "holdfast console": a web page on a loopback address that shows and edits a cluster's
// keys, and shows its leases, locks, members, clients and use of space.
//
// The process is a client of etcd's API with the credentials of its user. guard.go decides which HTTP requests may use
// those credentials, and server.go lists what a request can do.
//
// The process caches no keys. Each request reads a bounded page, so memory does not depend on the number of keys.
//
// The page does not watch keys. It polls the revision with a linearizable read, and reads the visible keys again when
// the revision has changed. A watch would deliver every write to a million keys that are not on the screen, would need
// recovery after a compaction, and is silent both when nothing changes and when its member is cut off. A successful
// poll proves that the data is current. The history of a key and the list of recent changes use a watch only to replay
// revisions that already exist.
//
// The editor highlights values with Lezer, the parsers of CodeMirror, because they return tokens and no HTML, as the
// content security policy requires. "npm --prefix test/browser run vendor" bundles them into web/lezer, with their
// licenses.
package console
