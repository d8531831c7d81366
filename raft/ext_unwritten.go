package raft

// Unwritten returns the number of entries that have not been given to the driver in a [Persist] yet, and the
// payload size of all entries that are not yet durable. A driver can use the results to decide when to start
// the next write, by setting Credit.Persist.
func (n *Node) Unwritten() (entries, bytes int) {
	return int(n.log.last() + 1 - n.writer.next), n.writer.waitingBytes
}
