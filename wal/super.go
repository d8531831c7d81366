package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/holdfast-db/holdfast/raft"
)

const (
	superMagic   = 0x48465355_50455231 // "HFSUPER1"
	superVersion = 1
	// superVersionLineage has the same layout as superVersion, but its configurations may contain the ID
	// of the cluster's history ([raft.Lineage]). An older release would mistake such a configuration for
	// corruption; the new format number makes that release refuse the directory instead.
	superVersionLineage = 2
	// superVersionFormat does the same for configurations with a [raft.Format].
	superVersionFormat = 3
	superBlocks        = 4
	// superFixedBytes is the size of the fixed fields, which precede the peers and configurations.
	superFixedBytes = 208
	peerBytes       = 48
	peersMax        = 32
)

// DurablePosition is a position up to which the log is known to be synced, with the log's last entry and hard
// state at that position.
type DurablePosition struct {
	// At is the synced position, always the end of a batch. Link is where At's segment continues from, a
	// position in an older segment.
	At, Link Pos
	Last     raft.EntryID
	Hard     raft.HardState
}

// HighWaterMark is the most advanced state seen from a peer: its boot number, term and log index. If the peer
// later restarts with an earlier state, its disk has lost data or was rolled back (docs/reference/log-format.md,
// recovery step 11). A HighWaterMark with the local member's own ID records that a peer has detected such a loss
// in this member.
type HighWaterMark = raft.HighWaterMark

// superblock contains the metadata that recovery needs before it reads the segments: the log's owner, first
// segment and durable position. It is stored in the file "super"; docs/reference/log-format.md describes each field.
//
// The file has four 4 KiB blocks. Each version is written twice, with a sync after each copy: even versions
// to blocks 0 and 2, and odd versions to blocks 1 and 3. A complete version therefore survives any crash or
// single fault.
//
//	0     8       12   16     20      24      32      40     48      56   64
//	┌─────┬───────┬────┬──────┬───────┬───────┬───────┬──────┬───────┬────┐
//	│magic│format │CRC │block │ zero  │version│cluster│member│incarn.│boot│
//	├─────┴───────┴────┴──┬───┴───────┴───────┼───────┴──────┴───────┴────┘
//	64 start seq          72 durable: seq     80 block  84 link block
//	│                     │                   │         │
//	├─────────────────────┼───────────────────┼─────────┴─────────────────┐
//	88 durable: link seq  96 last index       104 last term
//	112 durable: term     120 vote            128 commit
//	136 snapshot index    144 snapshot term
//	152 its configuration: index  160 term    168 length  172 zero
//	176 active configuration: index  184 term  192 length  196 zero
//	200 peers  204 zero
//	208 peers × {id 8, incarnation 8, boot 8, nonce 8, term 8, match 8}
//	    the snapshot's configuration, the active configuration, zeros
//	└─────────────────────────────────────────────────────────────────────┘
//
// The active configuration is omitted if it equals the snapshot's or doesn't fit, since the log also contains
// it. A stored active configuration is valid only while the log contains its entry. Peers that don't fit beside
// the snapshot's configuration are also omitted, from the end of the list.
type superblock struct {
	version  uint64
	id       Identity
	boot     uint64
	start    uint64
	durable  DurablePosition
	snapshot raft.SnapshotMeta
	active   raft.ConfigAt
	peers    []HighWaterMark
	// formatted is set once the log may hold a configuration with a [raft.Format]. It stays set if that entry is truncated,
	// because recovery still decodes the entry.
	formatted bool

	// maybeOutdated is set if both blocks that would hold the next version returned I/O errors or were cut off,
	// so a newer superblock may exist. The field is not stored on disk.
	maybeOutdated bool
}

// ConfigurationBytesMax is the size of the largest encoded configuration that a log can store with a snapshot. A driver
// sets [raft.Config.ConfigurationBytesMax] to this value. A driver that calls [Log.SetPeers] also needs [ConfigurationFits].
const ConfigurationBytesMax = blockBytes - superFixedBytes

// contextBytes is the space that ConfigurationFits reserves for the application's data in
// Configuration.Context. A fixed allowance is used because that data differs in each configuration.
const contextBytes = 64

// ConfigurationFits reports whether the log's superblock, which is limited to one 4 KiB block, has space
// for the configuration c and a [HighWaterMark] for each of its members. A larger configuration must not be
// proposed, because any member that later took a snapshot with it could fail to write its superblock.
// The result assumes that c.Context has at most 64 bytes.
func ConfigurationFits(c raft.Configuration) bool {
	c.Context = nil
	peers := min(len(c.Members), peersMax) * peerBytes
	return superFixedBytes+contextBytes+peers+len(raft.AppendConfiguration(nil, c)) <= blockBytes
}

var errSuperTooBig = errors.New("wal: the configuration is too large for the superblock; use fewer members or shorter peer URLs")

// encode encodes the superblock for the given block of the file (0 to 3).
func (s *superblock) encode(block uint32) ([]byte, error) {
	b := make([]byte, blockBytes)
	if err := s.encodeInto(b, block); err != nil {
		return nil, err
	}
	return b, nil
}

// encodeInto is like encode, but writes to b, which must be blockBytes long.
func (s *superblock) encodeInto(b []byte, block uint32) error {
	clear(b)
	le := binary.LittleEndian
	le.PutUint64(b[0:], superMagic)
	le.PutUint32(b[8:], s.format())
	le.PutUint32(b[16:], block)
	for i, v := range s.words() {
		le.PutUint64(b[24+8*i:], v)
	}
	le.PutUint32(b[80:], s.durable.At.Block)
	le.PutUint32(b[84:], s.durable.Link.Block)
	if err := s.putLists(b); err != nil {
		return err
	}
	le.PutUint32(b[12:], superCRC(b))
	return nil
}

func (s *superblock) format() uint32 {
	if s.formatted || s.active.Config.Format != 0 {
		return superVersionFormat
	}
	if none := (raft.Lineage{}); s.active.Config.Lineage == none && s.snapshot.Config.Config.Lineage == none {
		return superVersion
	}
	return superVersionLineage
}

// words returns the superblock's fixed fields from byte offset 24 onward, as 8-byte words. Where the
// format has two 4-byte fields instead, the word is 0, and the caller fills in those fields.
func (s *superblock) words() []uint64 {
	f := s.durable
	return []uint64{
		s.version, s.id.Cluster, s.id.Member, uint64(s.id.Incarnation), s.boot, s.start,
		f.At.Seq, 0, f.Link.Seq, uint64(f.Last.Index), uint64(f.Last.Term),
		uint64(f.Hard.Term), uint64(f.Hard.Vote), uint64(f.Hard.Commit),
		uint64(s.snapshot.Last.Index), uint64(s.snapshot.Last.Term),
		uint64(s.snapshot.Config.At.Index), uint64(s.snapshot.Config.At.Term), 0,
		uint64(s.active.At.Index), uint64(s.active.At.Term), 0,
		0,
	}
}

func (s *superblock) putLists(b []byte) error {
	le := binary.LittleEndian
	at := superFixedBytes
	var buffer [1024]byte // more than most configurations need
	config := raft.AppendConfiguration(buffer[:0], s.snapshot.Config.Config)
	if at+len(config) > len(b) {
		return fmt.Errorf("%w: %d bytes", errSuperTooBig, len(config))
	}
	peers := s.peers[:min(len(s.peers), peersMax, (len(b)-at-len(config))/peerBytes)]
	le.PutUint32(b[200:], uint32(len(peers)))
	for _, p := range peers {
		for _, v := range []uint64{uint64(p.ID), uint64(p.Incarnation), p.Boot, p.Nonce, uint64(p.Term), uint64(p.Match)} {
			le.PutUint64(b[at:], v)
			at += 8
		}
	}
	le.PutUint32(b[168:], uint32(len(config)))
	at += copy(b[at:], config)
	if s.active.At == s.snapshot.Config.At {
		return nil
	}
	if active := raft.AppendConfiguration(buffer[:0], s.active.Config); at+len(active) <= len(b) {
		le.PutUint32(b[192:], uint32(len(active)))
		copy(b[at:], active)
	}
	return nil
}

func superCRC(b []byte) uint32 {
	c := crc32.Checksum(b[:12], castagnoli)
	return crc32.Update(c, castagnoli, b[16:blockBytes])
}

var errBadSuper = errors.New("wal: a block of the superblock is damaged")

// decodeSuper decodes b, which was read from the given block of the file.
func decodeSuper(b []byte, block uint32) (*superblock, error) {
	le := binary.LittleEndian
	if len(b) < blockBytes || le.Uint64(b) != superMagic || le.Uint32(b[12:]) != superCRC(b) || le.Uint32(b[16:]) != block {
		return nil, errBadSuper
	}
	format := le.Uint32(b[8:])
	if format < superVersion || format > superVersionFormat {
		return nil, fmt.Errorf("superblock format %d: %w", format, ErrVersion)
	}
	word := func(at int) uint64 { return le.Uint64(b[at:]) }
	id := func(at int) raft.EntryID {
		return raft.EntryID{Index: raft.Index(word(at)), Term: raft.Term(word(at + 8))}
	}
	s := &superblock{
		version: word(24), boot: word(56), start: word(64), formatted: format == superVersionFormat,
		id: Identity{Cluster: word(32), Member: word(40), Incarnation: raft.Incarnation(word(48))},
		durable: DurablePosition{
			At: Pos{word(72), le.Uint32(b[80:])}, Link: Pos{word(88), le.Uint32(b[84:])}, Last: id(96),
			Hard: raft.HardState{Term: raft.Term(word(112)), Vote: raft.NodeID(word(120)), Commit: raft.Index(word(128))},
		},
		snapshot: raft.SnapshotMeta{Last: id(136), Config: raft.ConfigAt{At: id(152)}},
		active:   raft.ConfigAt{At: id(176)},
	}
	if s.version%2 != uint64(block%2) {
		return nil, errBadSuper
	}
	return s, s.decodeLists(b)
}

// decodeLists decodes the peers and configurations that follow the fixed fields.
func (s *superblock) decodeLists(b []byte) error {
	le := binary.LittleEndian
	peers, config, active := le.Uint32(b[200:]), le.Uint32(b[168:]), le.Uint32(b[192:])
	if peers > peersMax || uint64(config)+uint64(active)+uint64(peers)*peerBytes > blockBytes-superFixedBytes {
		return errBadSuper
	}
	at := superFixedBytes
	for range peers {
		word := func(i int) uint64 { return le.Uint64(b[at+8*i:]) }
		s.peers = append(s.peers, HighWaterMark{
			ID: raft.NodeID(word(0)), Incarnation: raft.Incarnation(word(1)), Boot: word(2), Nonce: word(3),
			Term: raft.Term(word(4)), Match: raft.Index(word(5)),
		})
		at += peerBytes
	}
	var err error
	if s.snapshot.Config.Config, err = raft.DecodeConfiguration(b[at : at+int(config)]); err != nil {
		return fmt.Errorf("%w: %w", errBadSuper, err)
	}
	at += int(config)
	switch {
	case s.active.At == s.snapshot.Config.At:
		s.active = s.snapshot.Config
	case active > 0:
		if s.active.Config, err = raft.DecodeConfiguration(b[at : at+int(active)]); err != nil {
			return fmt.Errorf("%w: %w", errBadSuper, err)
		}
	}
	return nil
}
