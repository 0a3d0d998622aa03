//go:build e2e

package web

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

func TestAShiftIsShownAndStoppedAndSharesAreSet(t *testing.T) {
	const split = "shop/api"
	s := newScene(t, edge)
	shift := func() {
		req := document.ShiftRequest{Backend: "canary", Steps: []int{25, 100}, WatchSeconds: 60}
		if _, err := s.Client(t, "lb1").StartShift(t.Context(), split, req); err != nil {
			t.Fatal(err)
		}
	}
	shift()
	b := s.enter("operator")
	b.readIn("#splits", "Shifting to canary: step 1 of 2, 25 %")
	b.readIn("#splits", "shop 75, canary 25 (written: shop 90, canary 10)")
	b.readIn("#splits", "canary: 0 of 0 failed")
	b.forAll("a running shift")
	b.press("Stop shift")
	b.click("#dialog button[type=submit]")
	b.see("no shift on the overview", `document.querySelector("#splits").hidden`)

	b.visit("#/backends/canary", "canary")
	b.readIn("#splits", "The shift to canary was stopped")
	b.press("Set shares")
	b.do("enter a share", chromedp.WaitVisible("#share-1"), chromedp.Evaluate[chromedp.Void](`document.querySelector("#share-1").value = 30`))
	b.click("#dialog button[type=submit]")
	b.readIn("#splits", "shop 90, canary 30 (written: shop 90, canary 10)")
	b.readIn("#splits", "Set by operator")

	shift()
	s.Must(t, state.MoveShift{
		Split: split, StepIndex: s.Nodes["lb1"].View().Shifts[split].StepIndex, To: state.ShiftFailed,
		Why: "canary fails more requests than shop", Counts: state.StepCounts{Requests: 200, Failed: 40, OtherRequests: 600},
	})
	b.readIn("#splits", "canary fails more requests than shop. canary: 40 of 200 failed; the others: 0 of 600")
	b.quiet()

	b.press("Log out")
	b.login("viewer", password)
	b.readIn("#splits", "was taken back at step 1 of 2")
	b.see("no button for a viewer", `!document.querySelector("#splits button")`)
}
