package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// textsOf generates the manual pages and the shell completions from the binary.
func textsOf(binary string) ([]file, error) {
	texts, err := manualOf(binary, nil, "A replicated key-value store for etcd v3 clients")
	if err != nil {
		return nil, err
	}
	for _, c := range []file{
		{archived: "completions/holdfast.bash", installed: "/usr/share/bash-completion/completions/holdfast"},
		{archived: "completions/holdfast.fish", installed: "/usr/share/fish/vendor_completions.d/holdfast.fish"},
		{archived: "completions/holdfast.zsh", installed: "/usr/share/zsh/vendor-completions/_holdfast", format: "deb"},
		{installed: "/usr/share/zsh/site-functions/_holdfast", format: "rpm"},
	} {
		shell := regexp.MustCompile(`bash|fish|zsh`).FindString(c.installed)
		if c.content, err = ask(binary, "completion", shell); err != nil {
			return nil, err
		}
		c.mode = 0o644
		texts = append(texts, c)
	}
	return texts, nil
}

// ask runs the command without any variable that could change its output.
func ask(binary string, args ...string) ([]byte, error) {
	cmd := exec.Command(binary, args...)
	cmd.Env = []string{"HOME=/", "PATH=/"}
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("holdfast %s: %w\n%s", strings.Join(args, " "), err, problems.String())
	}
	return out, nil
}

// subcommand is a line below "Available Commands:".
var subcommand = regexp.MustCompile(`(?m)^  ([a-z][a-z0-9-]*) +(\S.*)$`)

const commandsHeading = "Available Commands:\n"

// firstGroup matches the heading of the first group of commands.
var firstGroup = regexp.MustCompile(`(?m)^Server:$`)

// withCommandsHeading puts "Available Commands:" above groups of commands, which have only their own headings.
func withCommandsHeading(help string) string {
	return firstGroup.ReplaceAllString(help, commandsHeading+"$0")
}

// subcommandsOf returns the matches of subcommand, without the command "help".
func subcommandsOf(help string) [][]string {
	_, list, _ := strings.Cut(help, "\n"+commandsHeading)
	list, _, _ = strings.Cut(list, "\nFlags:\n")
	return slices.DeleteFunc(subcommand.FindAllStringSubmatch(list, -1), func(m []string) bool { return m[1] == "help" })
}

// manualOf makes a page of a command's help, and one of each command below it.
func manualOf(binary string, path []string, short string) ([]file, error) {
	question := append(path, "--help")
	if len(path) == 0 {
		question = []string{"help", "all"} // --help lists only the daily commands
	}
	output, err := ask(binary, question...)
	if err != nil {
		return nil, err
	}
	help := string(output)
	if len(path) == 0 {
		codes, err := ask(binary, "help", "exit-codes")
		if err != nil {
			return nil, err
		}
		help = withCommandsHeading(help) + "\n" + string(codes)
	}
	name := strings.Join(append([]string{"holdfast"}, path...), "-") + ".1"
	var page bytes.Buffer
	compressed := gzip.NewWriter(&page) // without a name and a time
	if _, err := compressed.Write(manualPage(path, short, help)); err != nil {
		return nil, err
	}
	if err := compressed.Close(); err != nil {
		return nil, err
	}
	pages := []file{{installed: "/usr/share/man/man1/" + name + ".gz", archived: "man/" + name + ".gz", content: page.Bytes(), mode: os.FileMode(0o644)}}
	for _, m := range subcommandsOf(help) {
		more, err := manualOf(binary, append(path[:len(path):len(path)], m[1]), m[2])
		if err != nil {
			return nil, err
		}
		pages = append(pages, more...)
	}
	return pages, nil
}
