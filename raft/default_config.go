package raft

import "math/rand/v2"

// DefaultConfig returns a complete Config for one start of a member. With a tick every
// 10 ms, the leader sends heartbeats every 100 ms and the election timeout is 1 to 2 s.
//
// The three arguments have no safe default, because the driver must keep them on disk;
// package wal does. id names the member. incarnation is a random number other than 0,
// chosen when the member's disk is initialized. boot counts the member's starts from 1.
//
// Config.Rand is seeded from the arguments, so members choose different timeouts and a run is reproducible.
// Config.Nonce and Config.Lineages, which enable the detection of lost data, are left unset, because both
// need support from the driver. So are Config.EntryBytesMax and ConfigurationBytesMax, which the driver should set to
// the limits of its transport and storage.
func DefaultConfig(id NodeID, incarnation Incarnation, boot uint64) Config {
	return Config{
		ID: id, Incarnation: incarnation, Boot: boot,
		Rand: rand.New(rand.NewPCG(uint64(id), uint64(incarnation)+boot)),

		ElectionTicks:   100,
		HeartbeatTicks:  10,
		PeerClosedTicks: 3,

		MessageEntriesMax:   1024,
		MessageBytesMax:     1 << 20,
		InflightMessagesMax: 256,
		InflightBytesMax:    16 << 20,
		UncommittedBytesMax: 16 << 20,
		TailBytesMax:        8 << 20,
		TailEntriesMax:      8192,
	}
}
