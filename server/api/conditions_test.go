package api

import (
	"context"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
)

// fixedHead is a backend that accepts every direct request, and completes none.
type fixedHead struct {
	Backend
	head Head
}

func (b fixedHead) Head() Head { return b.head }
func (fixedHead) ProposeAsync(context.Context, auth.Caller, state.Body, func(*state.Result, error)) bool {
	return true
}
func (fixedHead) ViewAsync(context.Context, bool, func(*state.View, error)) bool { return true }
func (fixedHead) Renew(int64, func(int64, error)) bool                           { return true }

func TestConditionsThatLeaveTheFastPath(t *testing.T) {
	key := []byte("k")
	requests := map[string]any{"get": &pb.RangeRequest{Key: key}, "delete": &pb.DeleteRangeRequest{Key: key}, "put": &pb.PutRequest{Key: key}}
	for head, fast := range map[Head]string{
		{}:                               "",
		{HasLeader: true}:                "get delete put",
		{HasLeader: true, Learner: true}: "",
		{HasLeader: true, NoSpace: true}: "get",
		{HasLeader: true, Corrupt: true}: "get",

		{HasLeader: true, MemoryCapacity: 10, Bytes: 9}:      "get delete put",
		{HasLeader: true, MemoryCapacity: 10, Bytes: 10}:     "get delete",
		{HasLeader: true, MemoryCapacity: -1}:                "get delete",
		{HasLeader: true, MemoryCapacity: -1, NoSpace: true}: "get",
	} {
		service := NewService(fixedHead{newFake(t), head})
		for name, request := range requests {
			if got, want := service.Begin(bg, request, new(Outcome), func() {}), strings.Contains(fast, name); got != want {
				t.Errorf("%s with %+v: fast path %t, want %t", name, head, got, want)
			}
		}
	}
}
