// Package omit removes a rule from one raft.Node, for the lessons and searches that show why Raft needs the rule.
//
// Package raft reads the unexported field Node.omitted and never writes it, so raft has no API that removes a rule. This
// package writes the field by reflection, and only the simulator can import this package.
//
// Most lessons need only a faulty driver or disk. The commit rule, CheckQuorum, joint consensus and a new leader's
// waits before reads and changes have no such seam. A test checks that the server doesn't import this package.
package omit

import (
	"reflect"

	"github.com/holdfast-db/holdfast/raft"
)

// CommitRule makes the node commit entries of earlier terms by counting replicas (Raft §5.4.2).
func CommitRule(n *raft.Node) { set(n, "commitRule") }

// CheckQuorum makes the node remain leader without a quorum (thesis §6.2).
func CheckQuorum(n *raft.Node) { set(n, "checkQuorum") }

// JointConsensus makes the node change its voters with one entry. If one voter changes at a time, that is the
// single-server change of thesis §4.1. Otherwise it is the direct switch of Raft §6, Figure 10.
func JointConsensus(n *raft.Node) { set(n, "jointConsensus") }

// ChangeRule makes a new leader begin a membership change before it has committed an entry of its term.
func ChangeRule(n *raft.Node) { set(n, "changeRule") }

// ReadRule makes a new leader confirm reads before it has committed an entry of its term (thesis §6.4).
func ReadRule(n *raft.Node) { set(n, "readRule") }

func set(n *raft.Node, rule string) {
	field := reflect.ValueOf(n).Elem().FieldByName("omitted").FieldByName(rule)
	reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().SetBool(true)
}
