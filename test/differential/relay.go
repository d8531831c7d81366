package differential

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// Relay sends all later gRPC calls through an older Go client, with one process of proc.ClientRelay for each server.
func (p *Pair) Relay(program string) error {
	return errors.Join(p.etcd.startRelay(program), p.ours.startRelay(program))
}

func (t *target) startRelay(program string) error {
	cmd := exec.Command(program, t.url)
	cmd.Stderr = os.Stderr
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	t.relay = relay{cmd, input}
	address, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		return fmt.Errorf("the relay to %s printed no address: %w", t.name, err)
	}
	conn, err := grpc.NewClient(strings.TrimSpace(address), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return err
	}
	conn, t.conn = t.conn, conn
	return conn.Close()
}

// relay is a process that ends with its input. The zero value is no process.
type relay struct {
	cmd   *exec.Cmd
	input io.Closer
}

func (r relay) stop() error {
	if r.cmd == nil {
		return nil
	}
	return errors.Join(r.input.Close(), r.cmd.Wait())
}
