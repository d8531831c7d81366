package keycmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/etcdctl"
)

// etcdctlGet has the hidden flags that get accepts for etcdctl's runbooks.
type etcdctlGet struct {
	valueOnly, countOnly, fromKey        bool
	order, sortBy                        string
	minCreate, maxCreate, minMod, maxMod int64
	consistency                          *[]clientv3.OpOption
}

func (g *etcdctlGet) flags() *pflag.FlagSet {
	flags := new(pflag.FlagSet)
	flags.BoolVar(&g.valueOnly, "print-value-only", false, "")
	flags.BoolVar(&g.fromKey, "from-key", false, "")
	flags.StringVar(&g.order, "order", "", "")
	flags.StringVar(&g.sortBy, "sort-by", "", "")
	flags.Int64Var(&g.minCreate, "min-create-rev", 0, "")
	flags.Int64Var(&g.maxCreate, "max-create-rev", 0, "")
	flags.Int64Var(&g.minMod, "min-mod-rev", 0, "")
	flags.Int64Var(&g.maxMod, "max-mod-rev", 0, "")
	g.consistency = etcdctl.Consistency(flags)
	flags.VisitAll(func(f *pflag.Flag) { f.Hidden = true })
	return flags
}

// options checks the flags, and returns their options and the option for a range's end, the second of args.
func (g *etcdctlGet) options(args []string, prefix bool, format string) ([]clientv3.OpOption, error) {
	target, order, err := etcdctl.ParseSort(g.sortBy, g.order)
	opts := append(*g.consistency, clientv3.WithSort(clientv3.SortTarget(target), clientv3.SortOrder(order)),
		clientv3.WithMinCreateRev(g.minCreate), clientv3.WithMaxCreateRev(g.maxCreate), clientv3.WithMinModRev(g.minMod), clientv3.WithMaxModRev(g.maxMod))
	switch {
	case err != nil:
		return nil, err
	case g.countOnly && format != "fields" && g.minCreate|g.maxCreate|g.minMod|g.maxMod != 0:
		return nil, errors.New("the count would ignore the limits on revisions: omit --count-only, and count the lines of --keys-only")
	case g.valueOnly && (format == "json" || format == "fields"):
		return nil, errors.New("--print-value-only prints text: pass -w simple")
	case prefix && g.fromKey, len(args) == 2 && (prefix || g.fromKey):
		return nil, errors.New("--prefix, --from-key and a second key each set the end of the range: pass only one of them")
	case len(args) == 2:
		opts = append(opts, clientv3.WithRange(args[1]))
	case g.fromKey:
		opts = append(opts, clientv3.WithFromKey())
	}
	if g.countOnly {
		opts = append(opts, clientv3.WithCountOnly())
	}
	return opts, nil
}

// print writes the values, or else the format "fields". As in etcdctl, a missing key is not an error.
func (g *etcdctlGet) print(out io.Writer, resp *clientv3.GetResponse) error {
	w := bufio.NewWriter(out)
	if g.valueOnly {
		for _, kv := range resp.Kvs {
			fmt.Fprintf(w, "%s\n", kv.Value)
		}
		return w.Flush()
	}
	fmt.Fprint(w, etcdctl.HeaderFields(resp.Header))
	for _, kv := range resp.Kvs {
		fmt.Fprint(w, etcdctl.KeyFields("", kv))
	}
	fmt.Fprint(w, etcdctl.Fields("More", resp.More, "Count", resp.Count))
	return w.Flush()
}
