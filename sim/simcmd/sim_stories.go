package simcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/simflag"
)

func newSimStories() *cobra.Command {
	output := "text"
	c := &cobra.Command{
		Use: "stories [NAME]", Short: "List the scenarios of the library, or print one",
		Long: `List the scenarios of the built-in library, or print the text of one, for example as a
template for your own.`,
		Example: `  holdfast sim stories
  holdfast sim --scenario figure-8
  holdfast sim stories figure-8 > mine.txt`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 {
				text, err := simflag.ScenarioText(args[0])
				fmt.Fprint(c.OutOrStdout(), text)
				return err
			}
			return listStories(c, output)
		},
	}
	c.Flags().StringVarP(&output, "output", "o", output, "text or json")
	return c
}

func listStories(c *cobra.Command, output string) error {
	type row struct {
		Name  string `json:"name"`
		Title string `json:"title"`
	}
	var list []row
	for _, name := range sim.Stories() {
		text, _ := sim.Story(name)
		s, err := sim.ParseScenario(text)
		if err != nil {
			return err
		}
		list = append(list, row{name, s.Title})
	}
	switch output {
	case "json":
		return json.NewEncoder(c.OutOrStdout()).Encode(list)
	case "text":
	default:
		return cli.ExitWith(cli.ExitUsage, errors.New("--output must be text or json"))
	}
	w := tabwriter.NewWriter(c.OutOrStdout(), 0, 0, 2, ' ', 0)
	for _, r := range list {
		fmt.Fprintf(w, "%s\t%s\n", r.Name, r.Title)
	}
	return w.Flush()
}
