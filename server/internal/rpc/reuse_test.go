package rpc

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// Calls are reused while other calls are reset, expire, wait for a window or lose their connection. Each call keeps
// its message and metadata until it is answered, and each response reaches the stream that asked for it.
func TestReusedCallsKeepTheirCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t)
		var owners, clients sync.WaitGroup
		var mu sync.Mutex
		distinct, begun := map[DirectCall]bool{}, 0
		s.Direct(testpb.TestService_UnaryCall_FullMethodName, func(call DirectCall) bool {
			mu.Lock()
			distinct[call], begun = true, begun+1
			mu.Unlock()
			if *call.Memo() == nil {
				*call.Memo() = tokenOf(call)
			}
			token, message := *call.Memo(), bytes.Clone(call.Message())
			owners.Go(func() {
				time.Sleep(time.Duration(rand.IntN(3)) * 5 * time.Millisecond)
				call.Ready(finisher(func() {
					var r testpb.SimpleRequest
					if token != tokenOf(call) || !bytes.Equal(call.Message(), message) || proto.Unmarshal(message, &r) != nil {
						t.Errorf("the call of %s changed before its response", token)
					}
					call.Answer(&testpb.SimpleResponse{Payload: r.Payload, Username: tokenOf(call)}, nil)
				}))
				s.FinishReady()
			})
			return true
		})
		for client := range 8 {
			clients.Go(func() {
				for round := range 4 {
					r := s.raw(t, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1500})
					echoCalls(r, fmt.Sprint(client, ".", round), round%2 == 0)
				}
			})
		}
		clients.Wait()
		synctest.Wait()
		owners.Wait()
		if len(distinct) > begun*9/10 {
			t.Errorf("%d calls used %d objects", begun, len(distinct))
		}
	})
}

func tokenOf(call DirectCall) string {
	return metadata.ValueFromIncomingContext(call.Context(), "token")[0]
}

// echoCalls makes calls, abandons some, and checks all data that arrives. With hangUp, it doesn't await the last calls.
func echoCalls(r *rawClient, client string, hangUp bool) {
	got, want, awaited := map[uint32][]byte{}, map[uint32][]byte{}, map[uint32]bool{}
	var reading sync.WaitGroup
	reading.Go(func() {
		for frame, err := r.framer.ReadFrame(); err == nil; frame, err = r.framer.ReadFrame() {
			if f, ok := frame.(*http2.DataFrame); ok {
				got[f.StreamID] = append(got[f.StreamID], f.Data()...)
			}
		}
	})
	r.framer.WriteWindowUpdate(0, 1<<30)
	for id := uint32(1); id < 200; id += 2 {
		token, timeout, fate := fmt.Sprint(client, "/", id/8), "1H", rand.IntN(8)
		if fate == 0 {
			timeout = "5m"
		}
		text := &testpb.Payload{Body: []byte(strings.Repeat(fmt.Sprint(client, "/", id), rand.IntN(300)))}
		want[id], awaited[id] = framed(&testpb.SimpleResponse{Payload: text, Username: token}), fate > 1 && !hangUp
		r.open(id, "token", token, "grpc-timeout", timeout)
		r.framer.WriteData(id, true, framed(&testpb.SimpleRequest{Payload: text}))
		time.Sleep(time.Duration(rand.IntN(2)) * 5 * time.Millisecond)
		if fate == 1 {
			r.framer.WriteRSTStream(id, http2.ErrCodeCancel)
		}
	}
	if !hangUp {
		r.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 20})
		time.Sleep(time.Second) // on synctest's clock: until the server is idle
	}
	r.conn.Close()
	reading.Wait()
	for id, whole := range want {
		if !bytes.HasPrefix(whole, got[id]) || awaited[id] && len(got[id]) < len(whole) {
			r.t.Errorf("client %s, stream %d: got %.40q, want %.40q", client, id, got[id], whole)
		}
	}
}
