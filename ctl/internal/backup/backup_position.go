package backup

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/member/feed"
)

// logCheck asks the source of the new backup whether its log has left the history of an earlier position, which may
// be zero. It also returns the log's current position. Both results are zero if the source can't tell.
type logCheck func(earlier feed.Position) (diverged bool, now feed.Position)

// noLogCheck is the logCheck of a source without a quorum.
func noLogCheck(feed.Position) (bool, feed.Position) { return false, feed.Position{} }

// logCheckAt uses the stream of a continuous backup. The leaders' stamps in its positions reveal a reverted disk even
// after compaction has removed every trace from the keys. etcd and proxies lack the stream, so an error
// only leaves the decision to the files' contents.
func logCheckAt(ctx context.Context, f *conn.Flags, config clientv3.Config, from source) logCheck {
	if !from.current || from.fromMemory || from.history.Lineage == "" {
		return noLogCheck
	}
	return func(earlier feed.Position) (bool, feed.Position) {
		stream, err := openFeed(ctx, f, conn.ForEndpoint(config, from.endpoint), func() {})
		if err != nil {
			return noLogCheck(earlier)
		}
		defer stream.Close()
		r, err := stream.Next(ctx, feed.Request{After: earlier})
		diverged := err == nil && earlier != feed.Position{} && r.Relation == feed.Foreign
		if err == nil && !r.Current { // the response ends with its entries
			r, err = stream.Next(ctx, feed.Request{})
		}
		if err != nil || r.End.Stamp == 0 { // without a stamp, a position counts as foreign once its entry is compacted
			return diverged, feed.Position{}
		}
		return diverged, r.End
	}
}
