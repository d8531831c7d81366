package cmdline

import (
	"regexp"
	"slices"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// etcdCommands take the command line of etcd, its proxies or etcdutl, so their flags must parse as those programs' do.
var etcdCommands = []string{"holdfast serve", "holdfast config", "holdfast gateway", "holdfast grpc-proxy", "holdfast import", "holdfast restore"}

// integerTypes lacks intSlice, which is decimal already.
var integerTypes = []string{"int", "int8", "int16", "int32", "int64", "uint", "uint8", "uint16", "uint32", "uint64", "int32Slice", "int64Slice"}

var leadingZeros = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`((?:^|,)[+-]?)0[0_]*(\d)`) })

// decimal is an integer flag that reads 050 as 50. pflag would read that text as octal.
type decimal struct{ pflag.Value }

func (d decimal) Set(text string) error {
	return d.Value.Set(leadingZeros().ReplaceAllString(text, "$1$2"))
}

// decimalList is a decimal flag with a list of integers.
type decimalList struct {
	decimal
	pflag.SliceValue
}

// readDecimal makes the integer flags of cmd and its subcommands ignore leading zeros.
func readDecimal(cmd *cobra.Command) {
	if slices.Contains(etcdCommands, cmd.CommandPath()) {
		return
	}
	wrap := func(f *pflag.Flag) {
		if !slices.Contains(integerTypes, f.Value.Type()) {
			return
		}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			f.Value = decimalList{decimal{f.Value}, list}
		} else {
			f.Value = decimal{f.Value}
		}
	}
	cmd.Flags().VisitAll(wrap)
	cmd.PersistentFlags().VisitAll(wrap)
	for _, sub := range cmd.Commands() {
		readDecimal(sub)
	}
}
