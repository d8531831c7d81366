package main

import (
	"fmt"
	"regexp"
	"strings"
)

// headings are those of a help text, with the sections of a manual that they begin.
var headings = map[string]string{
	"Usage:": "SYNOPSIS", "Available Commands:": "COMMANDS", "Flags:": "OPTIONS", "Exit codes:": "EXIT STATUS", "Examples:": "EXAMPLES",
}

// sections is the order of a manual's sections.
var sections = []string{"SYNOPSIS", "DESCRIPTION", "COMMANDS", "OPTIONS", "EXIT STATUS", "EXAMPLES"}

var (
	// helpHint refers to the help of subcommands, which have pages of their own, or to the exit codes, which have a section.
	helpHint = regexp.MustCompile(`(?m)^Use ".* (--help|help exit-codes)" for .*$`)
	// flagLine matches a flag and its description.
	flagLine = regexp.MustCompile(`^ {2,6}(-\S.*?)(?:   +(\S.*))?$`)
	// groupLine is a heading between flags.
	groupLine = regexp.MustCompile(`^(\S.*):$`)
	// tableLine is a line of a list with two columns: commands, exit codes. Only one space follows the longest name.
	tableLine = regexp.MustCompile(`^  (\S+) +(\S.*)$`)
)

// manualPage makes a help text into a page for man, in the language of troff.
func manualPage(path []string, short, help string) []byte {
	name := strings.Join(append([]string{"holdfast"}, path...), "-")
	help = helpHint.ReplaceAllString(help, "")
	help = strings.Replace(help, "\nExit codes: ", "\nExit codes:\n", 1)
	texts := map[string][]string{}
	section := "DESCRIPTION"
	for line := range strings.Lines(help) {
		line = strings.TrimRight(line, " \n")
		if next := headings[line]; next != "" {
			section = next
			continue
		}
		texts[section] = append(texts[section], line)
		if section == "SYNOPSIS" && line == "" {
			section = "DESCRIPTION" // which has no heading
		}
	}
	var out strings.Builder
	fmt.Fprintf(&out, ".TH %s 1\n.SH NAME\n%s \\- %s\n", strings.ToUpper(escaped(name)), escaped(name), escaped(short))
	for _, section := range sections {
		if lines := texts[section]; lines != nil {
			fmt.Fprintf(&out, ".SH %s\n%s", section, translate(section, lines))
		}
	}
	if len(path) == 0 {
		out.WriteString(".SH SEE ALSO\nEach command has its own page, such as holdfast\\-serve(1).\n")
		out.WriteString(".PP\nThe manual begins at docs/README.md, in " + docDir + " or in the unpacked archive.\n")
	}
	return []byte(out.String())
}

func translate(section string, lines []string) string {
	switch section {
	case "SYNOPSIS", "EXAMPLES":
		return asTheyAre(lines)
	case "DESCRIPTION":
		return paragraphs(lines)
	}
	var out strings.Builder
	for _, line := range lines {
		pair := tableLine.FindStringSubmatch(line)
		if section == "OPTIONS" {
			pair = flagLine.FindStringSubmatch(line)
		}
		switch group := groupLine.FindStringSubmatch(line); {
		case line == "":
		case group != nil:
			fmt.Fprintf(&out, ".SS %s\n", escaped(group[1]))
		case pair != nil:
			fmt.Fprintf(&out, ".TP\n.B %s\n%s", escaped(pair[1]), asLine(pair[2]))
		case strings.HasPrefix(line, strings.Repeat(" ", 12)): // a list within a flag's text
			out.WriteString(".br\n" + asLine(line))
		default:
			out.WriteString(asLine(line))
		}
	}
	return out.String()
}

// paragraphs translates running text. A paragraph with an indented line is a list, and keeps its lines.
func paragraphs(lines []string) string {
	var out strings.Builder
	for _, paragraph := range strings.Split(strings.TrimSpace(strings.Join(lines, "\n")), "\n\n") {
		out.WriteString(".PP\n")
		lines := strings.Split(paragraph, "\n")
		if strings.Contains("\n"+paragraph, "\n  ") {
			out.WriteString(asTheyAre(lines))
		} else {
			for _, line := range lines {
				out.WriteString(asLine(line))
			}
		}
	}
	return out.String()
}

func asTheyAre(lines []string) string {
	return ".nf\n" + escaped(strings.Trim(strings.Join(lines, "\n"), "\n")) + "\n.fi\n"
}

func asLine(text string) string {
	if text = strings.TrimSpace(text); text == "" {
		return ""
	}
	return escaped(text) + "\n"
}

var (
	special = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`)
	// request is a line that troff would take for one of its own.
	request = regexp.MustCompile(`(?m)^\.`)
)

// escaped returns a text for troff to print as it is.
func escaped(text string) string {
	return request.ReplaceAllString(special.Replace(text), `\&.`)
}
