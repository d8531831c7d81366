package members

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// NewAlarmCommand returns the command alarm.
func NewAlarmCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "alarm <subcommand>",
		Short: "List and disarm alarms",
		Long: `The alarm NOSPACE blocks writes that add data, and the alarm CORRUPT reports a member whose data
differs. "holdfast status" shows the cause and the next step, also without a quorum. Fix the
cause before you disarm an alarm. The output format is etcdctl's, with member IDs in decimal.`,
		Example: `  holdfast alarm list
  holdfast alarm disarm`,
	}
	disarm := func(c clientv3.Maintenance, ctx context.Context) (*clientv3.AlarmResponse, error) {
		return c.AlarmDisarm(ctx, &clientv3.AlarmMember{}) // the zero value selects all alarms
	}
	cmd.AddCommand(
		alarmCommand("list", "Print the active alarms", clientv3.Maintenance.AlarmList),
		alarmCommand("disarm", "Disarm all alarms, and print them", disarm),
	)
	return cmd
}

func alarmCommand(use, short string, request func(clientv3.Maintenance, context.Context) (*clientv3.AlarmResponse, error)) *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{Use: use, Short: short, Args: cli.ExactArgs(0)}
	f.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		return change(cmd, &f, func(ctx context.Context, c *clientv3.Client, out *cli.Printer) error {
			resp, err := request(c, ctx)
			if err != nil {
				return err
			}
			var text []byte
			for _, a := range resp.Alarms {
				text = fmt.Appendf(text, "memberID:%d alarm:%v\n", a.MemberID, a.Alarm)
			}
			return out.Print(resp, "%s", text)
		})
	})
	return cmd
}
