package applications

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The programs in testdata have the same values.
const (
	leaseTTL       = 30 // seconds; a lease that is renewed after a third of its TTL outlasts an outage
	attemptTimeout = 5 * time.Second
	workInterval   = time.Second
)

// goProgram runs the applications of Go's client.
type goProgram struct {
	config      clientv3.Config
	print       func(line string)
	put, finish chan struct{} // closed by the commands
}

func newGoProgram(ctx context.Context, password string, tls *tls.Config, print func(string)) *goProgram {
	config := clientv3.Config{Context: ctx, TLS: tls, DialTimeout: time.Minute, Logger: zap.NewNop()}
	if password != "" {
		config.Username, config.Password = user, password
	}
	return &goProgram{config, print, make(chan struct{}), make(chan struct{})}
}

func (p *goProgram) obey(command string) {
	switch words := strings.Fields(command); words[0] {
	case "start":
		a := &goApplication{goProgram: p, id: words[1], use: words[2], role: words[3], key: words[4]}
		a.ctx, a.cancel = context.WithCancel(p.config.Context)
		go a.run(strings.Split(words[5], ","))
	case "put":
		close(p.put)
	case "finish":
		close(p.finish)
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

type goApplication struct {
	*goProgram
	id, use, role, key string
	ctx                context.Context
	cancel             context.CancelFunc
	client             *clientv3.Client
}

func (a *goApplication) run(endpoints []string) {
	config := a.config
	config.Context, config.Endpoints = a.ctx, endpoints
	client, err := clientv3.New(config)
	a.must("connect", err)
	defer client.Close()
	a.client = client
	map[string]func(){
		configuration: a.configure, reload: a.reload, discovery: a.register, lock: a.takeTurns, election: a.takeTurns, tasks: a.work,
	}[a.use]()
	a.report("done")
	<-a.ctx.Done()
}

func (a *goApplication) report(words ...any) {
	a.print(a.id + " " + strings.TrimSpace(fmt.Sprintln(words...)))
}

// exit ends the application with a last report, and doesn't return.
func (a *goApplication) exit(words ...any) {
	a.report(words...)
	a.cancel()
	runtime.Goexit()
}

func (a *goApplication) must(call string, err error) {
	if err != nil {
		a.exit("stopped", call+":", err)
	}
}

// rounds calls work at intervals, and a last time after the command finish.
func (a *goApplication) rounds(work func(name string)) {
	for n := 0; ; n++ {
		last := closed(a.finish)
		work(fmt.Sprint(a.id, "-", n))
		a.report("ready")
		if last {
			return
		}
		select {
		case <-a.finish:
		case <-time.After(workInterval):
		}
	}
}

// do sends an idempotent request.
func (a *goApplication) do(op clientv3.Op) clientv3.OpResponse {
	r, err := repeat(a.ctx, func(ctx context.Context) (clientv3.OpResponse, error) { return a.client.Do(ctx, op) })
	a.must("request", err)
	return r
}

// repeat sends an idempotent request until its outcome is known, as the manual's examples do.
func repeat[T any](ctx context.Context, request func(context.Context) (T, error)) (T, error) {
	for ; ; time.Sleep(pollInterval) {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		r, err := request(attempt)
		cancel()
		code := status.Code(err)
		if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
			code = known.Code()
		}
		// etcd reports the client's deadline with the code Unknown.
		expired := code == codes.DeadlineExceeded || err != nil && strings.Contains(err.Error(), context.DeadlineExceeded.Error())
		if ctx.Err() != nil || code != codes.Unavailable && !expired {
			return r, err
		}
	}
}
