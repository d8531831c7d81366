package grpcproxy

import (
	"errors"
	"io"
)

// relay calls send for each message until the stream ends. It returns nil at io.EOF.
func relay[T any](from interface{ Recv() (*T, error) }, send func(*T) error) error {
	for {
		m, err := from.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := send(m); err != nil {
			return err
		}
	}
}
