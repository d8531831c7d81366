package api

import (
	"context"
	"errors"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

type lineageBackend struct {
	Backend
	lineage uint64
}

func (b lineageBackend) Status() Status { return Status{Lineage: b.lineage} }

type headerRecorder struct {
	grpc.ServerTransportStream
	snapshotConn
	header metadata.MD
}

func (r *headerRecorder) SetHeader(md metadata.MD) error {
	r.header = metadata.Join(r.header, md)
	return nil
}

func (r *headerRecorder) Context() context.Context {
	return grpc.NewContextWithServerTransportStream(bg, r)
}

func TestLineageHeader(t *testing.T) {
	for lineage, want := range map[uint64][]string{0: nil, 0xfedcba9876543210: {"fedcba9876543210"}} {
		b := newFake(t)
		b.backup = &fakeBackup{}
		s := NewService(lineageBackend{b, lineage})
		var status, snapshot headerRecorder
		_, err := s.Status(status.Context(), nil)
		if err := errors.Join(err, s.Snapshot(nil, &snapshot)); err != nil {
			t.Fatal(err)
		}
		for _, header := range []metadata.MD{status.header, snapshot.header} {
			if !slices.Equal(header["holdfast-lineage"], want) || LineageOf(header) != lineage {
				t.Errorf("lineage %x: header %v", lineage, header)
			}
		}
	}
}
