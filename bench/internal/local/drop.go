package local

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os/exec"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
)

// drop makes a call at the leader whose answer has all keys, and reads the answer without keeping it. A process of its own
// does so: in this one, hundreds of megabytes would delay the requests that are measured.
func (c *Cluster) drop(ctx context.Context, method string, request proto.Message) error {
	if len(c.Dropper) == 0 {
		return errors.New("no Dropper program is set")
	}
	message, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	at, err := url.Parse(c.leaderURL())
	if err != nil {
		return err
	}
	args := append(c.Dropper[1:len(c.Dropper):len(c.Dropper)], at.Host, method, hex.EncodeToString(message))
	var problem strings.Builder
	cmd := exec.CommandContext(ctx, c.Dropper[0], args...)
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", method, err, problem.String())
	}
	var bytes int64
	if _, err := fmt.Sscan(string(out), &bytes); err != nil {
		return fmt.Errorf("%s: invalid response size %q: %w", method, out, err)
	}
	if least := int64(c.Keys.Count) * int64(c.Keys.ValueBytes); bytes < least {
		return fmt.Errorf("%s: the response has %d bytes, but the values alone have %d", method, bytes, least)
	}
	return nil
}

// Drop is the program behind a Dropper. It takes an address, a method and a message in hex, makes that call, and prints
// the response's size in bytes.
func Drop(ctx context.Context, args []string, out io.Writer) error {
	if len(args) != 3 {
		return errors.New("expected an address, a method and a message")
	}
	message, err := hex.DecodeString(args[2])
	if err != nil {
		return err
	}
	conn, err := grpcclient.Dial(ctx, grpcclient.Options{Address: args[0]})
	if err != nil {
		return err
	}
	defer conn.Close()
	d := &dropped{ended: make(chan error, 1)}
	if err := conn.Call(args[1], message, d); err != nil {
		return err
	}
	conn.Flush()
	select {
	case err = <-d.ended:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, d.bytes)
	return err
}

// dropped counts the bytes of an answer.
type dropped struct {
	bytes int64
	ended chan error
}

func (*dropped) Message([]byte)   {}
func (d *dropped) Piece(b []byte) { d.bytes += int64(len(b)) }
func (d *dropped) End(err error)  { d.ended <- err }
