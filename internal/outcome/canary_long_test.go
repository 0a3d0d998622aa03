//go:build long

package outcome

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

// The guide to releases has this table. A fault counts as found if it fails 95 of 100 steps.
func TestTheSmallestFaultThatAStepFinds(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	verdicts := func(step simulatedStep, runs int) map[CanaryVerdict]int {
		all := map[CanaryVerdict]int{}
		for range runs {
			verdict, _, _ := step.play(r)
			all[verdict]++
		}
		return all
	}
	for _, rate := range []int{10, 100} {
		for _, share := range []float64{0.01, 0.05, 0.25} {
			row := fmt.Sprintf("%d requests, %.0f %%:", rate*100, 100*share)
			smallest := func(usual version, faults []float64, with func(float64) version) float64 {
				for _, fault := range faults {
					step, missed := simulatedStep{rate, 100, always(share), always(with(fault)), always(usual)}, 0
					for run := 0; run < 100 && missed <= 5; run++ {
						missed += 1 - verdicts(step, 1)[CanaryWorse]
					}
					if missed <= 5 {
						return fault
					}
				}
				return math.Inf(1)
			}
			for _, usual := range []float64{0, 0.01} {
				faults := []float64{0.02, 0.03, 0.04, 0.05, 0.07, 0.1, 0.15, 0.2, 0.3, 0.5}
				row += fmt.Sprintf(" fails %.0f %% beside %.0f %%;", 100*smallest(version{failing: usual}, faults, func(f float64) version { return version{failing: f} }), 100*usual)
			}
			t.Logf("%s %.0f times slower", row, smallest(version{}, []float64{3, 4, 5, 6, 7, 8, 10, 15, 20}, func(f float64) version { return version{slowdown: f} }))
		}
	}
	for _, failing := range []float64{0.001, 0.01, 0.1, 0.5} {
		for _, share := range []float64{0.05, 0.25} {
			both := always(version{failing: failing})
			got := verdicts(simulatedStep{10, 100, always(share), both, both}, 1250)
			t.Logf("both fail %.1f %%, share %.0f %%: %d of 1250 pass", 100*failing, 100*share, got[CanaryPasses])
			if got[CanaryWorse] > 0 {
				t.Errorf("%d healthy canaries were taken back", got[CanaryWorse])
			}
		}
	}
}
