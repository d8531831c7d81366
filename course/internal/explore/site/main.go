// Command site builds the explorer as a static site: a directory for any web server, and a single HTML file that opens
// from disk. Both run the simulator in the browser. `make explore-site` runs this command.
package main

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/course/internal/explore"
	"github.com/holdfast-db/holdfast/internal/web/look"
)

func main() {
	out := flag.String("out", "bin/explore", "output directory; the single-file version gets the same name with .html")
	flag.Parse()
	if err := write(*out); err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
}

// site holds the files from which both forms of the site are built.
type site struct {
	page    map[string][]byte // by name
	runtime []byte            // Go's own script that starts a module
	module  []byte
	first   string // JSON: the first lesson, and the list for the home page
}

func write(out string) error {
	s, err := collect()
	if err != nil {
		return err
	}
	if err := s.folder(out); err != nil {
		return err
	}
	file := out + ".html"
	if err := os.WriteFile(file, s.file(), 0o644); err != nil {
		return err
	}
	fmt.Printf("%s: for a web server, such as python3 -m http.server --directory %s\n%s: opens from a disk\n", out, out, file)
	return nil
}

func collect() (*site, error) {
	s := &site{page: map[string][]byte{"look.css": []byte(look.CSS)}}
	files, err := fs.ReadDir(explore.Page(), ".")
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if s.page[f.Name()], err = fs.ReadFile(explore.Page(), f.Name()); err != nil {
			return nil, err
		}
	}
	goroot, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return nil, err
	}
	if s.runtime, err = os.ReadFile(filepath.Join(strings.TrimSpace(string(goroot)), "lib", "wasm", "wasm_exec.js")); err != nil {
		return nil, err
	}
	if s.first, err = first(); err != nil {
		return nil, err
	}
	return s, s.build()
}

// first plays the first lesson, so that there is something to see and to read while the
// simulator loads. It is what the simulator would answer: a story is the same run anywhere.
func first() (string, error) {
	run, err := explore.Play(&explore.Request{Story: beginning})
	if err != nil {
		return "", err
	}
	b, err := json.Marshal(map[string]any{"story": beginning, "run": run, "tales": explore.Tales()})
	return string(b), err
}

// beginning is the first lesson.
const beginning = "election"

// build compiles the simulator.
func (s *site) build() error {
	dir, err := os.MkdirTemp("", "holdfast-site-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	module := filepath.Join(dir, "module")
	wasm := []string{"GOOS=js", "GOARCH=wasm", "GOFLAGS=-trimpath"}
	fmt.Println("building the simulator")
	if err := run(wasm, "go", "build", "-o", module, program); err != nil {
		return err
	}
	s.module, err = os.ReadFile(module)
	return err
}

const program = "./course/internal/explore/wasm"

func run(env []string, name string, args ...string) error {
	c := exec.Command(name, args...)
	c.Env = append(os.Environ(), env...)
	if out, err := c.CombinedOutput(); err != nil {
		return errors.Join(fmt.Errorf("%s %s: %w", name, strings.Join(args, " "), err), errors.New(string(out)))
	}
	return nil
}

// folder writes the page with the simulator beside it, which is loaded when it is needed.
func (s *site) folder(out string) error {
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	files := map[string][]byte{"wasm_exec.js": s.runtime, "simulator.gz": zipped(s.module)}
	maps.Copy(files, s.page)
	var preload strings.Builder
	for _, name := range s.scripts() {
		fmt.Fprintf(&preload, "<link rel=\"modulepreload\" href=%q>\n", name)
	}
	saved := preload.String() + fmt.Sprintf(`<script>
window.holdfast = {
  first: %s,
  runtime: async () => (await fetch("wasm_exec.js")).text(),
  part: async () => (await fetch("simulator.gz")).body,
};
</script>
`, s.first)
	files["index.html"] = []byte(strings.Replace(string(s.page["index.html"]), "<script type=", saved+"<script type=", 1))
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(out, name), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// scripts names the page's own ones. It asks for all at once: else each would be known only when the one is there that
// imports it.
func (s *site) scripts() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(s.page)) {
		if filepath.Ext(name) == ".js" {
			names = append(names, name)
		}
	}
	return names
}

// file puts all into one page. Its scripts import each other by names that an import map knows, because a script that
// stands in a page has no address to which another one's could be relative. The simulator stands at the end, and the
// page begins without waiting for it.
func (s *site) file() []byte {
	imports := map[string]string{}
	var all strings.Builder
	for _, name := range s.scripts() {
		text := strings.NewReplacer(`from "./`, `from "holdfast/`, `import("./`, `import("holdfast/`).Replace(string(s.page[name]))
		imports["holdfast/"+name] = "data:text/javascript;base64," + encoded([]byte(text))
		fmt.Fprintf(&all, "import %q; ", "holdfast/"+name)
	}
	scripts, err := json.Marshal(map[string]any{"imports": imports})
	if err != nil {
		panic(err) // strings have a JSON form
	}
	head := fmt.Sprintf(`<script type="importmap">%s</script>
<script>
{
  const loaded = new Promise((resolve) => addEventListener("DOMContentLoaded", resolve));
  const part = async (name) => {
    await loaded;
    return fetch("data:application/octet-stream;base64," + document.getElementById("part-" + name).textContent);
  };
  window.holdfast = {
    first: %s,
    runtime: async () => (await part("runtime")).text(),
    part: async () => (await part("simulator")).body,
  };
}
</script>
<script type="module" async>%s</script>
`, scripts, s.first, all.String())
	parts := map[string][]byte{"simulator": zipped(s.module), "runtime": s.runtime}
	var page strings.Builder
	text := string(s.page["index.html"])
	for name, content := range s.page {
		text = strings.Replace(text, `<link rel="stylesheet" href="`+name+`">`, "<style>"+string(content)+"</style>", 1)
	}
	page.WriteString(strings.Replace(text, `<script type="module" src="app.js"></script>`, head, 1))
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		fmt.Fprintf(&page, "<script type=\"text/plain\" id=\"part-%s\">%s</script>\n", name, encoded(parts[name]))
	}
	return []byte(page.String())
}

func encoded(b []byte) string { return base64.StdEncoding.EncodeToString(b) }

func zipped(b []byte) []byte {
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err == nil {
		_, err = w.Write(b)
	}
	if err = errors.Join(err, w.Close()); err != nil {
		panic(err) // a buffer takes everything
	}
	return out.Bytes()
}
