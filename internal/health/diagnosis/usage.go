package diagnosis

import "fmt"

// UsageRequest asks which keys under a prefix fill the quota.
type UsageRequest struct {
	Prefix []byte `json:"prefix"`
	// A child prefix ends with the Depth-th Separator after Prefix. A separator directly after Prefix doesn't count.
	Separator []byte `json:"separator"`
	Depth     int    `json:"depth"`
	Limit     int    `json:"limit"` // of each list
}

// Validate returns an error if a field is out of range.
func (q *UsageRequest) Validate() error {
	if len(q.Separator) == 0 || q.Depth < 1 {
		return fmt.Errorf("the separator is %q and the depth is %d: use a separator that isn't empty, and a depth of at least 1", q.Separator, q.Depth)
	}
	return validateLimit(q.Limit)
}

func validateLimit(limit int) error {
	if limit < 1 || limit > RowsMax {
		return fmt.Errorf("the limit is %d rows: use 1 to %d", limit, RowsMax)
	}
	return nil
}

// Size is the part of the quota that some keys use.
type Size struct {
	Keys      int64 `json:"keys"`     // that exist
	Versions  int64 `json:"versions"` // current and older versions, and deletions
	LiveBytes int64 `json:"live_bytes"`
	// HistoryBytes are the bytes of older versions and deletions. A compaction at the current revision frees them.
	HistoryBytes int64 `json:"history_bytes"`
}

// Bytes returns the bytes that the quota counts.
func (s Size) Bytes() int64 { return s.LiveBytes + s.HistoryBytes }

// Add adds other to s, or subtracts other if sign is -1.
func (s *Size) Add(other Size, sign int64) {
	s.Keys += sign * other.Keys
	s.Versions += sign * other.Versions
	s.LiveBytes += sign * other.LiveBytes
	s.HistoryBytes += sign * other.HistoryBytes
}

// UsageRow is the size of one key, or of all keys with a prefix.
type UsageRow struct {
	Key
	IsPrefix bool `json:"is_prefix"`
	Size
}

// Usage describes one view of a member's state. All figures are exact:
//
//	Children + Others = Total
//	Total + OutsideBytes + LeaseBytes = UsedBytes
type Usage struct {
	// Partial marks a report of progress. Total.Keys then counts the keys that have been read, of KeysToRead.
	Partial    bool  `json:"partial,omitempty"`
	KeysToRead int64 `json:"keys_to_read,omitempty"`

	Member          string `json:"member"`
	HasLeader       bool   `json:"has_leader"`
	Revision        int64  `json:"revision"`
	CompactRevision int64  `json:"compact_revision"` // 0 if there has been no compaction

	Children      []UsageRow `json:"children"`
	OtherChildren int64      `json:"other_children"` // beyond the limit
	Others        Size       `json:"others"`
	Total         Size       `json:"total"`
	Largest       []UsageRow `json:"largest_keys"`  // by LiveBytes
	MostVersions  []UsageRow `json:"most_versions"` // among the keys with several versions

	OutsideBytes int64 `json:"outside_bytes"` // of the keys without the prefix
	Leases       int64 `json:"leases"`
	LeaseBytes   int64 `json:"lease_bytes"`
	UsedBytes    int64 `json:"used_bytes"`
	QuotaBytes   int64 `json:"quota_bytes"` // 0 means no quota
}
