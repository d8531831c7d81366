package browser

import (
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// advanceTo presses Page Down until the lesson's text contains some words.
func (p tab) advanceTo(words string) {
	p.Helper()
	for range 30 {
		if strings.Contains(p.text("#tell"), words) {
			return
		}
		p.press(kb.PageDown)
	}
	p.Fatalf("the lesson never says %q", words)
}

// shows waits until the elements of a selector have these texts, joined by "|".
func (p tab) shows(selector, texts string) {
	p.Helper()
	p.await(`[...document.querySelectorAll(` + strconv.Quote("#storage "+selector) + `)].map(e => e.textContent).join("|") === ` + strconv.Quote(texts))
}

// TestStorageViews: each view shows what the lesson's text says beside it, without scrolling.
func TestStorageViews(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	lesson := ""
	for _, c := range []struct{ lesson, words, selector, texts string }{
		{"wal-batch", "May n1 acknowledge", ".st-dirty :is(.st-state, .st-disk .st-is-missing)", "not synced||||||"},
		{"wal-batch", "The sync has returned", ".st-syncs", "1 sync"},
		{"torn-write", "This is a torn write", ".st-card.st-torn :is(.st-state, .st-is-missing, .st-crc b)", "torn||||✗"},
		{"torn-or-corrupt", "one bit of the photo", ".st-card.st-corrupt .st-is-changed", "✗"},
		{"torn-or-corrupt", "good copy", ".st-chosen .st-holds", "photo=pixel.pixel.…"},
		{"group-commit", "As the counter shows", ".st-figure", "2 syncs|6 writes stored"},
		{"fsyncgate", "The sync failed", ".st-unwritten :is(.st-state, .st-holds)", "sync failed|x=2"},
		{"revisions", "newest version at or before", ".st-found", "red"},
		{"revisions", "is the tombstone", ".st-found", "†"},
		{"compaction", "has cancelled", ".st-grid :is(.st-version, .st-event, .st-cancelled)", "d|e|one|a|b|cancelled"},
		{"snapshot", "second snapshot", ".st-bar", "state after entry 6|state after entry 13|1–6 discarded|7–9|10–12|13–14"},
		{"histories", "The dots show", ".st-lanes .st-point", "1|3|2|4"},
		{"histories", "No order explains", ":is(.st-verdict, .st-wrong) b", "✗ Not linearizable|get x → 2"},
	} {
		if c.lesson != lesson {
			lesson = c.lesson
			p.show("#story=" + lesson)
		}
		p.advanceTo(c.words)
		p.shows(c.selector, c.texts)
		if !p.is(query("#storage .st") + `.getBoundingClientRect().bottom <= ` + query("#panels") + `.getBoundingClientRect().bottom + 1`) {
			t.Errorf("%s: the view at %q is cut off", lesson, c.words)
		}
	}
}

// TestSectors: a click on a sector shows its bytes, the user can corrupt a batch, and a key's markup stays text on a phone.
func TestSectors(t *testing.T) {
	p := open(t, explore(t, binary(t))+fragmentOf("preset textbook\nnodes 3\nput <b>k</b> 1\nwait 100ms\nput y 2\nwait 100ms\nview wal 2\ntell Here.\nwait 100ms"))
	p.click(".st-turn:first-child")
	p.click(`.st-card:first-of-type .st-disk .st-sector:last-child`)
	p.await(query(".st-bytes h3") + `.textContent === "Sector 7 on disk" && ` + query(".st-in-trailer"))
	p.click(".st-turn:last-child")
	p.click(`.st-card:nth-of-type(2) .st-disk .st-sector`)
	p.click(".st-rot")
	p.shows(".st-card.st-corrupt :is(.st-holds, .st-crc b)", "y=2|✗")
	p.await(`document.querySelectorAll(".st-hex .st-differs").length === 1`)

	p.do(chromedp.EmulateViewport(390, 844, chromedp.EmulateMobile))
	for _, view := range []string{"wal", "snapshot", "history", "mvcc"} {
		p.click(`[data-key="tab-` + view + `"]`)
		p.await(query(".st-"+view) + ` && document.documentElement.scrollWidth <= 390`)
	}
	p.shows(".st-key", "<b>k</b>|y")
}
