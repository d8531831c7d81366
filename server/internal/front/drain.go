package front

import (
	"context"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/server/internal/rpc"
)

// closeTimeout is the time that Close allows for sending the errors of interrupted requests.
const closeTimeout = 300 * time.Millisecond

// Drain refuses new connections and asks connected clients to disconnect. Requests in progress are served as usual. The
// returned channel is closed when all clients have disconnected, which requires the member to end its streams. The
// caller must then call Close.
func (f *Front) Drain() <-chan struct{} {
	closeEndpoints(f.addresses.endpoints)
	drained := make(chan struct{})
	f.work.Go(func() {
		var servers sync.WaitGroup
		servers.Go(f.grpc.GracefulStop)
		if f.addresses.splitter.servesGRPC() { // otherwise Shutdown would wait for the requests that beforeServing blocks
			_ = f.addresses.web.Shutdown(context.Background()) // returns after Addresses.Close at the latest
		}
		f.webSockets.wait()
		servers.Wait()
		f.service.AwaitCleanup()
		close(drained)
	})
	return drained
}

// Close fails the remaining requests and closes all connections. The member must already have completed or failed its
// pending requests. Use Wait to wait for the remaining goroutines.
func (f *Front) Close() {
	f.detour.Close()
	if s, ok := f.grpc.(*rpc.Server); ok {
		s.EndDirect(rpctypes.ErrGRPCStopped)
	}
	select {
	case <-f.Drain():
	case <-time.After(closeTimeout):
	}
	f.stopGRPC()
	f.webSockets.close()
	f.addresses.Close()
}

func (f *Front) stopGRPC() {
	f.grpc.Stop()
	if f.webGRPC != nil {
		f.webGRPC.Stop()
	}
}
