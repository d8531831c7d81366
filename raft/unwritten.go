package raft

// Unwritten returns the number of entries that no Persist has included yet, and the payload size of
// all entries that are not yet durable. A driver can use these to decide when to set
// Credit.Persist.
func (n *Node) Unwritten() (entries, bytes int) {
	return int(n.log.last() + 1 - n.writer.next), n.writer.waitingBytes
}
