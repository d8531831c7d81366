package explore

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
)

func document(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestTalesListTheLibrary: the home page has every scenario once, and in the group of the library's README.
func TestTalesListTheLibrary(t *testing.T) {
	groups := map[string]string{}
	group := ""
	rows := regexp.MustCompile(`(?m)^\| (?:\*\*(.+)\*\* \| \||\[([a-z0-9-]+)\]\()`)
	for _, row := range rows.FindAllStringSubmatch(document(t, "sim/scenarios/README.md"), -1) {
		if row[1] != "" {
			group = row[1]
		}
		groups[row[2]] = group
	}
	var names []string
	for _, tale := range Tales() {
		names = append(names, tale.Name)
		if tale.Lesson == 0 && tale.Group != groups[tale.Name] {
			t.Errorf("%s is in the group %q; add it to %q in menu.go", tale.Name, tale.Group, groups[tale.Name])
		}
	}
	want := append(sim.Stories(), SearchLesson)
	slices.Sort(names)
	slices.Sort(want)
	if !slices.Equal(names, want) {
		t.Errorf("the home page lists\n%v\nbut the library has\n%v", names, want)
	}
	for _, subject := range subjects {
		for _, name := range subject.names {
			if !slices.Contains(want, name) {
				t.Errorf("menu.go lists %s, which is not in the library", name)
			}
		}
	}
}

// TestLessonsFollowTheStudentsPath: the lessons have the numbers, the order and the labs of the table in students.md.
func TestLessonsFollowTheStudentsPath(t *testing.T) {
	var want, got []string
	rows := regexp.MustCompile("(?m)^\\| (\\d+)(?: to (\\d+))? \\| (`[^|]*`) \\|.*\\| (?:the lab `(\\w+)`|optional) \\|$")
	for _, row := range rows.FindAllStringSubmatch(document(t, "docs/lab/students.md"), -1) {
		first := len(want) + 1
		for name := range strings.SplitSeq(row[3], ", ") {
			want = append(want, strconv.Itoa(len(want)+1)+" "+strings.Trim(name, "`")+" "+row[4])
		}
		if row[1] != strconv.Itoa(first) || row[2] != "" && row[2] != strconv.Itoa(len(want)) {
			t.Errorf("this row has the lessons %d to %d: %s", first, len(want), row[0])
		}
	}
	for _, tale := range Tales() {
		if tale.Lesson != 0 {
			got = append(got, strconv.Itoa(tale.Lesson)+" "+tale.Name+" "+tale.Lab)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the explorer has\n%q\nbut students.md has\n%q", got, want)
	}
}

// TestIntroductions: a lesson has a short summary, and any other scenario a short title and three labeled paragraphs.
func TestIntroductions(t *testing.T) {
	const titleMax, summaryMax, introductionMax = 45, 120, 650 // bytes; more would push the picture off a phone's screen
	labeled := regexp.MustCompile(`^What happens: .+\n\nWhat to watch: .+\n\nWhy it matters: .+$`)
	lineBreak := regexp.MustCompile(`(.)\n(.)`)
	for _, tale := range Tales() {
		if tale.Lesson != 0 {
			if tale.Title == "" || tale.Summary == "" || len(tale.Summary) > summaryMax {
				t.Errorf("the lesson %s needs a title, and a summary of at most %d bytes: %+v", tale.Name, summaryMax, tale)
			}
			continue
		}
		s, err := (&Request{Story: tale.Name}).scenario()
		if err != nil {
			t.Fatal(err)
		}
		if s.Title == "" || len(s.Title) > titleMax {
			t.Errorf("%s needs a title of at most %d bytes: %q", tale.Name, titleMax, s.Title)
		}
		if !labeled.MatchString(lineBreak.ReplaceAllString(s.About, "$1 $2")) || len(s.About) > introductionMax {
			t.Errorf("%s needs the three paragraphs that sim/scenarios/README.md describes, in at most %d bytes; it has %d:\n%s",
				tale.Name, introductionMax, len(s.About), s.About)
		}
	}
}

// TestDisplayedTextHasNoIDs: titles, introductions and narration cite no check, such as R7, no mutant and no issue number.
func TestDisplayedTextHasNoIDs(t *testing.T) {
	id := regexp.MustCompile(`\b[A-Z]\d{1,2}[a-z]?\b|\b[Mm]utants?\b|#\d+`)
	narration := regexp.MustCompile(`(?m)^(?:tell|question|wrong|rule \S+) (.*)`)
	for _, tale := range Tales() {
		displayed := []string{tale.Title, tale.Summary}
		text, inLibrary := sim.Story(tale.Name)
		if inLibrary {
			s, err := sim.ParseScenario(text)
			if err != nil {
				t.Fatal(err)
			}
			displayed = append(displayed, s.About)
		} else {
			text = searchText + lossText
		}
		for _, line := range narration.FindAllStringSubmatch(text, -1) {
			displayed = append(displayed, line[1])
		}
		if ids := id.FindAllString(strings.Join(displayed, "\n"), -1); ids != nil {
			t.Errorf("%s displays %q; move such notes to a second comment, after an empty line", tale.Name, ids)
		}
	}
}
