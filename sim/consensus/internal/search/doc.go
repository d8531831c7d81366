// Package search visits all states that a cluster can reach within bounds, breadth first. It is deterministic; package
// harness adds the watchdog, and confirms a counterexample in the ordinary simulator. docs/lab/search.md is the manual.
//
// A step gives one input to one member. Members and checks are deterministic, and each has far fewer states than the
// cluster. Their states are therefore numbered, and the result of each pair of a state and an input is computed once:
//
//	member's state, move   → member's state, messages, report   member.go, host.go
//	checks' state, report  → checks' state, or a failure        checks.go
//
// A state of the cluster is a short row of such numbers (table.go), and most steps only look up results (search.go).
// Neither a Node nor the checks are ever copied: a state is rebuilt from the inputs that first led to it.
//
// Two reductions omit states. Both rely on a state with more messages in flight and more budget left being able to take
// every step of a state with fewer. A message is lost only when the network is full, because until then the message
// can simply stay undelivered. A step that changes nothing but the network or the budget is not taken.
package search
