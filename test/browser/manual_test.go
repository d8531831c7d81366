package browser

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/holdfast-db/holdfast/internal/base/release"
)

// TestManual opens the site of `make manual` from disk, at the width of a phone.
func TestManual(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the site")
	}
	if text, err := exec.Command("make", "-C", root, "manual").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	site, err := filepath.Abs(filepath.Join(root, "bin", "manual"))
	if err != nil {
		t.Fatal(err)
	}
	p := tab{t, page(t)}
	p.do(chromedp.EmulateViewport(420, 800))
	visit := func(name string) {
		p.do(chromedp.Navigate("file://" + site + "/" + name))
		if p.is(`document.documentElement.scrollWidth > innerWidth`) {
			t.Errorf("%s scrolls sideways", name)
		}
	}

	visit("docs/reference/configuration.html")
	if p.count("table .name") == 0 || p.is(`[...document.querySelectorAll("table .name")].some(e => e.getClientRects().length > 1)`) {
		t.Error("a table can break a flag's name")
	}

	visit("docs/clients.html")
	p.do(execute(`[...document.querySelectorAll(".tabbed-labels label")].find(e => e.textContent === "Python").click()`))
	p.await(`[...document.querySelectorAll(".tabbed-set > input:checked")].every(e => e.labels[0].textContent === "Python")`)

	visit("index.html")
	if p.text(".hero-name a") != "Release "+release.Number || p.is(`document.querySelector(".entrances").getBoundingClientRect().bottom > innerHeight`) {
		t.Error("the first screen lacks the release or the entrances")
	}
	const box = `[...document.body.children].find(e => e.shadowRoot)?.shadowRoot`
	p.await(box + `?.querySelector("input")`)
	for words, want := range map[string]string{"pagination": "clients.html#read-many-keys-in-pages", "datacenter": "sites.html", "add node": "members.html#add-a-member"} {
		p.do(execute(`(e => { e.value = ` + strconv.Quote(words) + `; e.dispatchEvent(new Event("input", {bubbles: true})) })(` + box + `.querySelector("input"))`))
		p.await(`[...` + box + `.querySelectorAll("[role=option]")].slice(0, 3).some(a => a.href.includes(` + strconv.Quote(want) + `))`)
	}
}
