//go:build e2e

package web

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestTheManualsSearchAnswersQuestions(t *testing.T) {
	dir := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "run", "./test/manual", "-to", dir)
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	b := newBrowser(t)
	const amongTheFirst = `[...document.querySelectorAll("#found a")].slice(0, 3).some((a) => a.href.includes(%q))`
	for question, page := range map[string]string{
		"How do I force a failover from my laptop?": "guides/floating-ip.html#manual-failover",
		"Protecting sites with passwords":           "guides/password.html",
		"timeout client":                            "reference/keywords.html",
		"failover_after":                            "reference/configuration.html#failover_after",
		"slowlor":                                   "reference/config-frontend.html#timeouts",
	} {
		b.do("ask "+question, chromedp.Navigate("file://"+dir+"/index.html"), chromedp.SendKeys("#search", question))
		b.see(page, fmt.Sprintf(amongTheFirst, page))
	}
	b.see("the page and the index with the same words",
		`index.every((part) => wordsOf(part.title).every((word) => postings.has(word)))`)
	b.quiet()
}
