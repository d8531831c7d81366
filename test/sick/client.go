package sick

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/test/clients"
)

// A client has a library's default settings, and repeats nothing itself. It works in rounds of three concurrent puts, so
// that round robin sends a put to each member, and then a linearizable read. After its first round, it watches beaconKey
// and keeps a lease alive. The client prints reports, and judges nothing:
//
//	put TIME [ERROR]   a put that began at this Unix time, in milliseconds, has ended
//	get TIME [ERROR]   likewise for a read
//	lease ID           the watch and the renewals have begun
//	saw VALUE          the watch has delivered a value
//
// testdata/jetcd/Clients.java has the same constants.
const (
	beaconKey     = "beacon"
	leaseTTL      = 10 * time.Second
	deadline      = 3 * time.Second // of a request, and for a watch's event
	roundInterval = time.Second
)

// goClient is a client that uses client/v3.
type goClient struct {
	*clientv3.Client
	report func(line string)
}

func runGoClient(ctx context.Context, endpoints []string, report func(string)) error {
	library, err := clientv3.New(clientv3.Config{Context: ctx, Endpoints: endpoints, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer library.Close()
	c := goClient{library, report}
	c.round()
	if err := c.subscribe(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		c.round()
	}
	return nil
}

func (c goClient) round() {
	var puts sync.WaitGroup
	for range 3 {
		puts.Go(func() { c.request("put", write) })
	}
	puts.Wait()
	c.request("get", read)
	time.Sleep(roundInterval)
}

func (c goClient) request(kind string, send func(context.Context, *clientv3.Client) error) {
	ctx, cancel := context.WithTimeout(c.Ctx(), deadline)
	defer cancel()
	line := fmt.Sprint(kind, " ", time.Now().UnixMilli())
	if err := send(ctx, c.Client); err != nil {
		line += " " + err.Error()
	}
	c.report(line)
}

func (c goClient) subscribe() error {
	lease, err := c.Grant(c.Ctx(), int64(leaseTTL.Seconds()))
	if err != nil {
		return err
	}
	renewals, err := c.KeepAlive(c.Ctx(), lease.ID)
	if err != nil {
		return err
	}
	<-renewals
	go func() {
		for range renewals {
		}
	}()
	responses := c.Watch(c.Ctx(), beaconKey, clientv3.WithCreatedNotify())
	<-responses
	go func() {
		for r := range responses {
			for _, e := range r.Events {
				c.report("saw " + string(e.Kv.Value))
			}
		}
	}()
	c.report(fmt.Sprint("lease ", int64(lease.ID)))
	return nil
}

func installJetcd(ctx context.Context) (dir string, err error) {
	root, err := checkout.Root()
	if err != nil {
		return "", err
	}
	program := clients.Jetcd("sick-jetcd", "Clients.java")
	fmt.Fprintln(os.Stderr, "preparing jetcd")
	if dir, err = program.Installed(ctx, filepath.Join(root, "test", "sick", "testdata")); err != nil {
		return "", fmt.Errorf("%w; install the missing part, or use -sample", err)
	}
	return dir, nil
}

// runJetcdClients runs a client for each element of reports, in one process. Each line begins with the client's index.
func runJetcdClients(ctx context.Context, dir string, endpoints []string, reports []func(string)) error {
	cmd := exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", ".:lib/*", "Clients",
		fmt.Sprint(len(reports)), strings.Join(endpoints, ","))
	var messages strings.Builder
	cmd.Dir, cmd.Stderr = dir, &messages
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if _, err := cmd.StdinPipe(); err != nil { // the program exits when this pipe closes
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(output); lines.Scan(); {
		var i int
		index, line, _ := strings.Cut(lines.Text(), " ")
		if _, err := fmt.Sscan(index, &i); err == nil {
			reports[i](line)
		}
	}
	err = cmd.Wait()
	return fmt.Errorf("jetcd's program exited (%v): %s", err, messages.String())
}
