// Package peering decides which connections a member uses, and which process it accepts as each
// peer. The package is deterministic: transport/tcp and the simulator drive the same [Table].
//
// # Paths
//
// Every member dials every peer, but one connection is enough, because frames travel in both
// directions. A member prefers the connection that it dialed, then the connection that the peer
// dialed. Without either, the member asks a common neighbor to relay a connection, and closes that
// connection when a direct one works again (path.go).
//
// # Confirming a process
//
// A copy of a member's disk has the member's identity. If peers accepted both the copy and the
// original, each could complete a quorum on its side of a partition. A member therefore reads
// frames from only one process per peer, and only after that process is confirmed as the peer. Two
// processes with the same member ID are called rivals. A process becomes confirmed, for as long as
// it runs, in one of three ways (standing.go):
//
//  1. A peer dials the member's address and reaches this process, at a URL where the data directory
//     is at home (home.go). After `member update`, the original may still run at the old URL.
//  2. Every other voter reports that it knows of no rival. The process then claims the member's
//     identity, and may send only raft.Announce. It is confirmed once every voter has received that
//     message. Each voter's raft.HighWaterMark then identifies this process, so Raft rejects the
//     original process if that returns later.
//  3. The operator confirms the process (Config.Vouched).
//
// Processes are assumed to be honest, so each process tracks its own state and reports that state
// to its peers. If two confirmed rivals connect to a peer, the peer keeps the first for as long as
// that process is connected.
//
// # Connections that aren't duplex
//
// A connection is duplex, meaning that both ends send every kind of frame on it, only if both
// Hellos have the Duplex flag. An acceptor clears that flag if it lists only https URLs for the
// dialer, but the connection lacks TLS ([Table.Welcome]). The dialer then sends requests, the acceptor
// only responds, and a member accepts only the process that it reaches by dialing.
//
// # Keeping strangers out
//
// A stranger is a process that can connect to a peer port, but reads no traffic, has no member's disk, and responds at
// no listed URL. Confirmation doesn't stop a stranger, which can report any state. If clients need a login or a
// certificate, the [Keyring] therefore closes the port to every process that it doesn't trust.
//
// Each data directory has an Ed25519 key pair. A dialer's Hello carries a challenge, and two Proofs precede the response:
//
//	dialer                                acceptor
//	  ── Hello: challenge ──────────────────▶
//	  ◀───── Proof: key, challenge, signature
//	  ── Proof: key, signature, grant ──────▶     only now does the Hello have any effect
//	  ◀───────────────────── Hello or Refusal
//
// A member trusts a key as the key of member M, and pins that key, in five cases:
//
//  1. The member has met the key by dialing M at a listed URL. If the URL is M's own, the member also grants M an endorsement,
//     which is a signature of M's ID, key and URL. M stores its endorsements, and shows them to all its peers.
//  2. M shows an endorsement that a pinned key has signed. This case serves one-way links, relays, moves, and a lagging
//     member whose leader is unlisted: an endorsement remains valid while its signer is down. A member that lists M only
//     at other URLs rejects the endorsement, unless the signer's configuration was newer than the member's own.
//  3. The member is starting, and has found the key in the [Introduction] of a peer that it has dialed at a URL of its
//     settings. An empty disk learns in this way that the port is closed, before the disk holds any data. A response
//     over a caller's connection introduces no key.
//  4. The operator has named the key (KeyConfig.Admit), and no removed member is pinned with that key.
//  5. The port is open, M is listed and has no pin, and the member accepts the key's holder as M. This case lets a
//     cluster with one-way links enable authentication, and lets a founder that can dial no peer close its port.
//
// A closed port gives a stranger nothing, for these reasons:
//
//   - No stranger's key is trusted. Cases 1 and 3 begin with a dial of a listed URL, where no stranger responds. Case 2
//     needs a signature, which a member grants only in case 1. The rest follows by induction on the order of the pins.
//     The closing ends the connections of all other processes. The induction assumes that no stranger has taken part
//     in Raft while a port was open (see the limits).
//   - A stranger can't borrow a member's proof. A signature covers both challenges, so it can't be replayed, and the
//     signer's role, so it can't be reflected. A member may dial a stranger at a URL that is no longer listed, and the
//     stranger could forward that connection to the real peer. A signature therefore covers both IDs and the dialed URL,
//     and a closed acceptor signs only for its own URLs.
//   - No connection that a stranger may have forwarded outlasts the closing. A signer marks its Proof as Exposed in two
//     cases: an open acceptor was dialed at another URL than its own (an acceptor that has never seen itself listed can't
//     tell), or a dialer has no URL to sign, and its stream may have passed an untrusted process ([Table.Exposed]). A
//     call back is safe if a trusted connection has requested it. A relayed stream is safe if the dialer's port is closed,
//     because the dialer and the relay then use only trusted connections as legs ([Tunnel.Guarded]). Except in case 1, a closed
//     port admits an exposed connection only while the peer reports, on a trusted connection, that its own port is open.
//   - Every input needs trust: frames, snapshots, the history and addresses in a Hello, a Refusal, repair reads, hashes,
//     and the callers of a waiting member. A URL that only a caller has supplied counts only while the port admits that
//     caller. A readmission needs no proof, because the peer fetches the request from the listed URL.
//   - A removed member is a stranger to every member that has applied the removal and has dismissed its connections: its key
//     and its endorsements are void. It still gets the Refusal that reports its removal. A serving member also drops the
//     pins of unlisted IDs, and their connections end unless a remaining key has endorsed them. No other key changes, so no absent member is stranded.
//     The exception is a member that a forced start has dropped, whose Hello can stop the forced member ([Keyring.Screen]).
//
// A member closes its port as soon as its data or its settings protect its clients ([Keyring.Review]). A member that is
// still catching up also follows a trusted peer that has closed its own port. The decision is stored. Only the end of the
// protection, or KeyConfig.Off, opens the port again. An empty disk, or a disk whose port has been open so far, first needs one
// key, which may have to come from case 5. Any other disk starts closed, even if it knows no key, as after a restore.
//
// A dial of a listed URL needs no key at the other end, and its key replaces the pin for as long as the connection lasts. A
// lost key therefore heals at the next dial.
//
// # Limits of the keys
//
// A stricter rule for any of these cases would lock out a real member:
//
//   - A stranger at an open port can pose as a member that has no pin. It can also forge a configuration that lists its own URL,
//     and so gets a pin and an endorsement. Both survive if the leader overwrites that entry. Endorsing only committed members
//     wouldn't help, because the stranger can also forge a commit. Only new keys at all members end that trust.
//   - A process that has taken over M's URL is trusted until M is removed. A process at a former URL of M has the same
//     trust at a member that has missed the move or doesn't list M, and at a member that starts with the Introduction of
//     such a member. The pin lasts until the member reaches M at the new URL.
//   - A pin of a listed ID outlasts its endorser, because a member that can't be dialed may have no other endorser. A trusted
//     process can thus leave behind a key under another member's ID. A connection to that member's URL displaces the
//     key, but two such keys can endorse each other again. A removal therefore doesn't reliably revoke a hostile member.
//   - A member that has missed the start of the protection stays open until it applies that entry, or until it meets a
//     closed, trusted peer during its start.
//   - A member that has lost its key file learns of authentication only from its data or from a peer. Its port is open until it
//     has reached a peer, or has loaded a snapshot or applied an entry that enables authentication.
//
// One case needs the operator, although peers can dial the member: the member has protected data, knows no key, and can dial no
// peer. Nothing then distinguishes a peer from a stranger that calls while all peers are down.
//
// The alternative, one secret for the cluster, needs an agreement on that secret, and a rotation after each removal.
package peering
