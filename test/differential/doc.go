// Package differential sends the same requests to Holdfast and to etcd 3.7.5, in lockstep, and compares the responses.
//
// etcd is the oracle, so the test doesn't depend on what its author expected. It relies on two facts. A request
// sequence with fixed revisions, lease IDs and watch IDs produces the same history in both servers. And every response
// header carries the revision, so once the revisions diverge, every later response differs.
//
// # One step
//
//	Generator ──Step──▶ Pair.Do ──▶ etcd      ──▶ outcome ┐
//	    ▲                   └─────▶ Holdfast  ──▶ outcome ┴ same? ── settle: are the watch streams the same?
//	    └──────── etcd's response ◀──────────────────────────────────────┘
//
// A [Step] is a unary request, a JSON request through the gateway, a streamed range, a keep-alive, a request on a watch
// stream, a blocking lock request, a snapshot, or plain HTTP. Requests are raw protobufs, so they can contain what no
// client library would send: empty keys, unknown enum values, operands of the wrong type. There are four random
// generators: [Generator] for keys, leases, watchers and alarms; [AuthGenerator] for users, roles and permissions;
// [QueueGenerator] for locks and elections; and [AdminGenerator] for members, leadership, versions, hashes and invalid
// requests. They use a small set of names and track etcd's responses, so most requests refer to objects that exist or
// were just deleted.
//
// # What is compared
//
// Every field of every response is compared, including nested headers; errors are compared by code and text. Cluster
// and member IDs, terms, and the sizes and indexes in Status are ignored, and URLs are only counted. Remaining TTLs may
// differ by two seconds plus the duration of the longest step. Lists of keys and leases that etcd builds from Go maps
// are sorted first. For JSON, the comparison covers the message, HTTP status, content type and structure (field names,
// order and value types), except for the fields of etcd 3.5 in Holdfast's errors, which test/migration compares
// with older versions. For a snapshot, it covers what a client verifies in the stream. docs/reference/differences.md lists the
// known differences, which the generators avoid, with two exceptions. Holdfast rewrites the key of a repeated Lock or
// Campaign call, so the test adds that write to etcd. And where etcd misreads a request that omits a field, etcd gets a
// copy that states the field (corrections.go): the order of a limited range with a sort target, the password of a
// UserAdd with only a hash, and the lease of a Proclaim.
//
// Watch responses are compared per watcher, since etcd serves the watchers of a stream in any order. Each stream has a
// sentinel that watches all keys. Its events show when a change has reached the stream, so the next step never
// overtakes the previous step's events. For a watcher that starts at a past revision, only the events are compared, not
// their batching. Before a step that could affect such a watcher, the test waits long enough for etcd's sync loop to
// serve it. While a stream has a watcher of a future revision, the progress notifications of its other watchers are not
// compared, because only Holdfast sends them.
//
// # When responses differ
//
// [Shrink] minimizes the run: it removes steps, starting with whole halves, and replays the rest on fresh servers. The
// test then prints the shortest run that it found, and both responses to the last step.
//
//	make differential
//	go test -count=1 ./test/differential -run TestRandomStepsAgree/auth -seed 7 -seeds 1 -steps 1500 -v
//
// The first command is the long run; the second runs one seed of one generator. A plain `go test` runs the scripted
// steps and short random runs. `make differential TLS=1`, or the flag -tls, sends every request over TLS. The flag
// -client sends every gRPC call through etcd's Go client 3.5 or 3.6 ([Pair.Relay]), as `make migration` does.
//
// # Coverage
//
// [Coverage] counts every RPC, JSON path, request field and enum value in the service descriptors, and the errors that
// etcd returned. The long run prints the counts. It fails if any entry, or any error that a single member can return
// (expected_test.go), occurred fewer than 100 times.
//
// # Not covered
//
// Multi-member clusters, leader changes, restarts and lease expiry depend on timing, which differs between two
// clusters. test/e2e, the torture command and the simulator check those against invariants instead, and
// test/failures compares the results of calls during lasting failures.
package differential
