package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// ensemble is a set of ZooKeeper servers on this machine, as its manual has them: with syncs, and Java's own settings.
type ensemble struct {
	servers   []*exec.Cmd
	addresses []string
}

// download gets ZooKeeper from Maven Central, unless it is there, and returns the class path.
func download(ctx context.Context, root string) (string, error) {
	lib := filepath.Join(root, "bin", "zookeeper")
	if _, err := os.Stat(lib); err == nil {
		return filepath.Join(lib, "*"), nil
	}
	part := lib + ".part"
	cmd := exec.CommandContext(ctx, "mvn", "-q", "-B", "-f", filepath.Join(root, "bench", "zookeeper", "pom.xml"),
		"dependency:copy-dependencies", "-DoutputDirectory="+part)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("cannot download ZooKeeper with Maven: %w\n%s", err, out)
	}
	return filepath.Join(lib, "*"), os.Rename(part, lib)
}

// startEnsemble starts the servers and waits until one leads.
func startEnsemble(ctx context.Context, classPath, dir string, members int) (*ensemble, error) {
	e := &ensemble{}
	var peers strings.Builder
	for i := range members {
		var ports [3]int
		for at := range ports {
			port, err := proc.FreePort()
			if err != nil {
				return nil, err
			}
			ports[at] = port
		}
		e.addresses = append(e.addresses, fmt.Sprintf("127.0.0.1:%d", ports[0]))
		fmt.Fprintf(&peers, "server.%d=127.0.0.1:%d:%d\n", i+1, ports[1], ports[2])
	}
	for i, address := range e.addresses {
		if err := e.start(classPath, filepath.Join(dir, fmt.Sprintf("zookeeper-%d", i+1)), i+1, address, peers.String()); err != nil {
			return nil, errors.Join(err, e.close())
		}
	}
	if _, err := e.leader(ctx); err != nil {
		return nil, errors.Join(err, e.close())
	}
	return e, nil
}

func (e *ensemble) start(classPath, dir string, number int, address, peers string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	config := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=%s\nclientPortAddress=%s\nclientPort=%s\nmaxClientCnxns=0\n"+
		"admin.enableServer=false\n4lw.commands.whitelist=srvr\n%s", dir, host, port, peers)
	file := filepath.Join(dir, "zoo.cfg")
	err = errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "myid"), fmt.Append(nil, number), 0o600), os.WriteFile(file, []byte(config), 0o600))
	if err != nil {
		return err
	}
	cmd := exec.Command("java", "-cp", classPath, "org.apache.zookeeper.server.quorum.QuorumPeerMain", file)
	if err := cmd.Start(); err != nil {
		return err
	}
	e.servers = append(e.servers, cmd)
	return nil
}

// leader waits until a server says that it leads, and returns its address.
func (e *ensemble) leader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		for _, address := range e.addresses {
			if strings.Contains(ask(address, "srvr"), "Mode: leader") {
				return address, nil
			}
		}
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("the ZooKeeper ensemble has no leader: %w", ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// ask sends one of the commands of four letters. No answer is an empty one.
func ask(address, command string) string {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return ""
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := io.WriteString(conn, command); err != nil {
		return ""
	}
	answer, _ := io.ReadAll(conn) // what came before an error counts
	return string(answer)
}

// cpu is the processor time of all servers so far.
func (e *ensemble) cpu() (sum time.Duration, err error) {
	for _, s := range e.servers {
		u, err := proc.UsageOf(s.Process.Pid)
		if err != nil {
			return 0, err
		}
		sum += u.CPU
	}
	return sum, nil
}

func (e *ensemble) close() (err error) {
	for _, s := range e.servers {
		err = errors.Join(err, s.Process.Kill())
		_ = s.Wait() // killed
	}
	return err
}
