package etcdctl

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// parseRequest parses a line of a transaction with etcdctl's get, put or del.
func parseRequest(line string) (*pb.RequestOp, error) {
	words, err := splitWords(line)
	if err != nil {
		return nil, err
	}
	switch words[0] {
	case "get":
		r, err := parseGet(words[1:])
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}, err
	case "put":
		r, err := parsePut(words[1:])
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}, err
	case "del":
		r, err := parseDel(words[1:])
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}}, err
	}
	return nil, errors.New("not a request: begin the line with get, put or del; comparisons come before the first empty line")
}

// parseFlags returns the operands. It refuses the numbers that etcdctl ignores or reads as octal.
func parseFlags(flags *pflag.FlagSet, words []string) ([]string, error) {
	flags.SetOutput(io.Discard)
	err := flags.ParseAll(words, func(f *pflag.Flag, value string) error {
		n, _ := strconv.ParseUint(value, 10, 63)
		if f.Value.Type() == "int64" && strconv.FormatUint(n, 10) != value {
			return fmt.Errorf("--%s is %q: write a decimal number without a sign or leading zeros", f.Name, value)
		}
		return flags.Set(f.Name, value)
	})
	const advice = `put "--" before a key or value that begins with "-"`
	if errors.Is(err, pflag.ErrHelp) { // for that error, cobra would print the help and succeed
		return nil, errors.New("unknown flag: -h or --help; " + advice)
	}
	if errors.As(err, new(*pflag.NotExistError)) {
		return nil, fmt.Errorf("%w; %s", err, advice)
	}
	return flags.Args(), err
}

func parsePut(words []string) (*pb.PutRequest, error) {
	r := &pb.PutRequest{}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	lease := flags.String("lease", "0", "")
	flags.BoolVar(&r.PrevKv, "prev-kv", false, "")
	flags.BoolVar(&r.IgnoreValue, "ignore-value", false, "")
	flags.BoolVar(&r.IgnoreLease, "ignore-lease", false, "")
	operands, err := parseFlags(flags, words)
	switch {
	case err != nil:
		return nil, err
	case r.IgnoreValue && len(operands) != 1:
		return nil, errors.New("put --ignore-value keeps the value: pass only KEY")
	case r.IgnoreValue:
	case len(operands) < 2:
		return nil, errors.New(`put has no value: pass KEY and VALUE, or "" for an empty value`)
	case len(operands) > 2:
		return nil, errors.New("put has more words than KEY and VALUE: put quotes around a value that has spaces")
	default:
		r.Value = []byte(operands[1])
	}
	r.Key = []byte(operands[0])
	r.Lease, err = parseLease(*lease)
	return r, err
}

func parseDel(words []string) (*pb.DeleteRangeRequest, error) {
	r := &pb.DeleteRangeRequest{}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.BoolVar(&r.PrevKv, "prev-kv", false, "")
	isRange := flags.Bool("range", false, "")
	var err error
	r.Key, r.RangeEnd, err = parseRange(flags, words)
	if err == nil && flags.NArg() == 2 && !*isRange {
		return nil, errors.New("del with two keys deletes the range between them: add --range, or write one del for each key")
	}
	return r, err
}

func parseGet(words []string) (*pb.RangeRequest, error) {
	r := &pb.RangeRequest{}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.Int64Var(&r.Limit, "limit", 0, "")
	flags.Int64Var(&r.Revision, "rev", 0, "")
	flags.Int64Var(&r.MinCreateRevision, "min-create-rev", 0, "")
	flags.Int64Var(&r.MaxCreateRevision, "max-create-rev", 0, "")
	flags.Int64Var(&r.MinModRevision, "min-mod-rev", 0, "")
	flags.Int64Var(&r.MaxModRevision, "max-mod-rev", 0, "")
	flags.BoolVar(&r.KeysOnly, "keys-only", false, "")
	flags.BoolVar(&r.CountOnly, "count-only", false, "")
	order := flags.String("order", "", "")
	sortBy := flags.String("sort-by", "", "")
	serializable := Consistency(flags)
	var err error
	r.Key, r.RangeEnd, err = parseRange(flags, words)
	if err != nil {
		return nil, err
	}
	r.Serializable = len(*serializable) > 0
	r.SortTarget, r.SortOrder, err = ParseSort(*sortBy, *order)
	return r, err
}

// ParseSort reads the values of --sort-by and --order, which may be empty.
func ParseSort(sortBy, order string) (pb.RangeRequest_SortTarget, pb.RangeRequest_SortOrder, error) {
	direction, known := pb.RangeRequest_SortOrder_value[strings.ToUpper(cmp.Or(order, "none"))]
	if !known {
		return 0, 0, fmt.Errorf("unknown --order %q: use ASCEND or DESCEND", order)
	}
	target, known := pb.RangeRequest_SortTarget_value[strings.Replace(strings.ToUpper(cmp.Or(sortBy, "key")), "MODIFY", "MOD", 1)]
	if !known {
		return 0, 0, fmt.Errorf("unknown --sort-by %q: use CREATE, KEY, MODIFY, VALUE or VERSION", sortBy)
	}
	return pb.RangeRequest_SortTarget(target), pb.RangeRequest_SortOrder(direction), nil
}

// parseRange adds the flags that select keys, parses words, and returns the key and the range end of a request.
func parseRange(flags *pflag.FlagSet, words []string) (key, end []byte, err error) {
	prefix := flags.Bool("prefix", false, "")
	fromKey := flags.Bool("from-key", false, "")
	operands, err := parseFlags(flags, words)
	switch {
	case err != nil:
		return nil, nil, err
	case len(operands) == 0 || len(operands) > 2:
		return nil, nil, fmt.Errorf("the request has %d keys: pass one key, or the two ends of a range", len(operands))
	case *prefix && *fromKey, len(operands) == 2 && (*prefix || *fromKey):
		return nil, nil, errors.New("--prefix, --from-key and a second key each set the end of the range: pass only one of them")
	case len(operands) == 2:
		return []byte(operands[0]), []byte(operands[1]), nil
	case *prefix:
		return []byte(cmp.Or(operands[0], "\x00")), []byte(clientv3.GetPrefixRangeEnd(operands[0])), nil
	case *fromKey:
		return []byte(cmp.Or(operands[0], "\x00")), []byte{0}, nil
	}
	return []byte(operands[0]), nil, nil
}
