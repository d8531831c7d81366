package wal

import (
	"fmt"
	"slices"
)

// A copy that is written over a directory replaces the superblock, but leaves every segment whose name the copy lacks.
// If the directory held another log, those segments are foreign. Their links and entry identities can match the copy's
// by chance, because every new log begins with segment 1 and term 1. Replay would then splice the two logs.
//
// Recovery therefore reads no foreign segment. It also refuses to open the log, because Open would recycle those
// segments, which may hold the only copy of their entries.

func (h segmentHeader) owner() Identity {
	return Identity{Cluster: h.cluster, Member: h.member, Incarnation: h.incarnation}
}

// belongsTo reports whether the header names a log's owner. An incarnation of 0 is unknown, and matches any other.
func (h segmentHeader) belongsTo(owner Identity) bool {
	sameDisk := h.incarnation == 0 || owner.Incarnation == 0 || h.incarnation == owner.Incarnation
	return sameDisk && h.cluster == owner.Cluster && h.member == owner.Member
}

// isForeign reports whether a segment holds batches of another log. A header without batches of its own proves
// nothing: the file was only preallocated, or a misdirected write has replaced the header. next is the segment that
// links to im, or nil.
func (s *layout) isForeign(im *segmentImage, next *segmentInfo) bool {
	if im.blocks() == 0 {
		return false
	}
	h, err := decodeSegmentHeader(im.block(0))
	if err != nil || h.seq != im.seq || h.belongsTo(s.owner) || adopted(im, h.salt, next) {
		return false
	}
	return im.nextBatch(h.salt, 1, im.blocks()).h != nil
}

// adopted reports whether an earlier release has already continued the log after another log's segment. A refusal would
// come too late for that splice, and would lose all later entries. The evidence is that next continues the chain of im's
// batches. The segment's position is no evidence, because an interrupted copy can replace any file.
func adopted(im *segmentImage, salt uint64, next *segmentInfo) bool {
	if next == nil || next.open == nil {
		return false
	}
	return slices.ContainsFunc(im.scan(salt, im.blocks()), func(sb scannedBatch) bool {
		return sb.h != nil && sb.to == next.link.Block && sb.h.nextChain() == next.open.chain
	})
}

// foreignReason describes the foreign segments, for [CorruptError.Reason].
func (s *layout) foreignReason() string {
	return fmt.Sprintf("%s belongs to another WAL than the superblock, probably because a copy was written over this directory "+
		"(to use that copy, put it in an empty directory)", segmentName(slices.Max(s.foreign)))
}
