package server

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// loggedBy returns the lines that a source file has logged, each as its message and its sorted fields.
func loggedBy(t *testing.T, log *syncBuffer, file string) (lines []string) {
	t.Helper()
	for _, line := range log.lines() {
		if !strings.Contains(line, `"caller":"`+file) {
			continue
		}
		var fields map[string]any
		if err := json.Unmarshal([]byte(line), &fields); err != nil {
			t.Fatal(err)
		}
		var words []string
		for name, value := range fields {
			if !slices.Contains([]string{"ts", "level", "caller", "msg", "member-id", "index"}, name) {
				words = append(words, fmt.Sprintf(" %s=%v", name, value))
			}
		}
		slices.Sort(words)
		lines = append(lines, fmt.Sprint(fields["msg"])+strings.Join(words, ""))
	}
	return lines
}

func awaitLines(t *testing.T, log *syncBuffer, file string, want ...string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		if diff := cmp.Diff(want, loggedBy(t, log, file)); diff != "" {
			return fmt.Errorf("want (-), logged (+):\n%s", diff)
		}
		return nil
	})
}

// newLoggingCluster returns a cluster and each member's log.
func newLoggingCluster(t *testing.T, n int) (c *cluster, logs []*syncBuffer) {
	c = newCluster(t, n, func(cfg *Config) {
		logs = append(logs, new(syncBuffer))
		cfg.Logger, cfg.BcryptCost = NewLogger(logs[len(logs)-1], slog.LevelInfo), 4
	})
	return c, logs
}

// succeeds returns a function that fails the test if a call has returned an error.
func succeeds(t *testing.T) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Every member logs each change once. A request that fails or changes nothing has no line.
func TestAuthChangesAreLogged(t *testing.T) {
	t.Parallel()
	c, logs := newLoggingCluster(t, 2)
	ctx, cli, ok := within(t, poll.Limit), c.client(0), succeeds(t)
	const role = "r\u009b\n"
	ok(cli.UserAdd(ctx, "root", "first-secret"))
	ok(cli.UserChangePassword(ctx, "root", "second-secret"))
	ok(cli.UserGrantRole(ctx, "root", "root"))
	ok(cli.UserGrantRole(ctx, "root", "root"))
	if _, err := cli.UserDelete(ctx, "nobody"); err == nil {
		t.Fatal("deleted an unknown user, want an error")
	}
	ok(cli.RoleAdd(ctx, role))
	ok(cli.RoleGrantPermission(ctx, role, strings.Repeat("k", 1000), "\xff", clientv3.PermissionType(clientv3.PermWrite)))
	ok(cli.RoleRevokePermission(ctx, role, strings.Repeat("k", 1000), "\xff"))
	ok(cli.RoleDelete(ctx, role))
	ok(cli.AuthEnable(ctx))
	login, err := cli.Authenticate(ctx, "root", "second-secret")
	ok(nil, err)
	ok(cli.AuthDisable(metadata.AppendToOutgoingContext(ctx, "token", login.Token)))
	ok(cli.UserRevokeRole(ctx, "root", "root"))
	ok(cli.UserDelete(ctx, "root"))

	key := "key=" + strings.Repeat("k", 256) + "…"
	for _, log := range logs {
		awaitLines(t, log, "driver/audit.go",
			"added a user user-name=root",
			"changed a password of a user user-name=root",
			"granted a role to a user added-role-name=root user-name=root",
			`created a role role-name=r\u009b\n`,
			"granted/updated a permission to a user "+key+` permission-name=WRITE range-end=\xff role-name=r\u009b\n`,
			"revoked a permission on range "+key+` range-end=\xff role-name=r\u009b\n`,
			`deleted a role role-name=r\u009b\n`,
			"enabled authentication",
			"disabled authentication by=root",
			"revoked a role from a user revoked-role-name=root user-name=root",
			"deleted a user user-name=root")
	}
}

// A restart replays the WAL, but logs only the alarms that are still raised.
func TestRestartRepeatsNoChange(t *testing.T) {
	t.Parallel()
	c, logs := newLoggingCluster(t, 1)
	ctx, ok := within(t, poll.Limit), succeeds(t)
	alarm := func(action pb.AlarmRequest_AlarmAction, kind pb.AlarmType) {
		ok(pb.NewMaintenanceClient(c.client().ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{Action: action, Alarm: kind}))
	}
	ok(c.client().RoleAdd(ctx, "before"))
	alarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_CORRUPT)
	alarm(pb.AlarmRequest_DEACTIVATE, pb.AlarmType_CORRUPT)
	alarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_NOSPACE)
	ok(c.client().Delete(ctx, "k")) // a write stores the commit index of the earlier entries
	c.restart(t)
	ok(c.client().RoleAdd(ctx, "after"))
	const raised = "alarm raised action=run holdfast status, which shows the cause and the next step"
	awaitLines(t, logs[0], "driver/audit.go",
		"created a role role-name=before",
		raised+" alarm=CORRUPT from=0",
		"alarm disarmed alarm=CORRUPT from=0",
		raised+" alarm=NOSPACE from=0",
		raised+" alarm=NOSPACE from=0 replayed=true",
		"created a role role-name=after")
}

func TestFailedLoginsAreLogged(t *testing.T) {
	t.Parallel()
	c, logs := newLoggingCluster(t, 1)
	ctx, cli, ok := within(t, poll.Limit), c.client(), succeeds(t)
	ok(cli.UserAdd(ctx, "root", "secret"))
	ok(cli.UserGrantRole(ctx, "root", "root"))
	ok(cli.AuthEnable(ctx))
	ok(cli.Authenticate(ctx, "root", "secret"))
	for i := range 5 {
		if _, err := cli.Authenticate(ctx, fmt.Sprint("secret", i), "root"); err == nil {
			t.Fatal("an unknown user logged in, want an error")
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.configs[0].AdvertiseClientURLs+"/v3/auth/authenticate",
		strings.NewReader(`{"name":"root","password":"old-secret"}`))
	ok(nil, err)
	request.Header.Set("X-Forwarded-For", "192.0.2.1")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	ok(nil, err)
	response.Body.Close()

	awaitLines(t, logs[0], "front/log_logins.go",
		"invalid authentication was requested reason=unknown user remote-host=127.0.0.1 times=1 user=",
		"invalid authentication was requested reason=wrong password remote-host=127.0.0.1 times=1 user=root")
	if log := logs[0].String(); strings.Contains(log, "secret") {
		t.Errorf("the log contains a password:\n%s", log)
	}
}
