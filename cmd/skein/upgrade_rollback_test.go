package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api"
)

func TestFinishSaysWhatItDidAndBelievesNoStaleReport(t *testing.T) {
	t.Chdir(t.TempDir())
	mustWrite(t, "keep-rollback", "")
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.change("nodes lb1 lb2 lb3")
		until := time.Now().Add(time.Minute)
		w.edit("lb3", func(r *api.NodeReport) {
			if time.Now().Before(until) {
				r.Alarms = append(r.Alarms, api.Alarm{Code: "rollback_kept", Severity: api.Warning, Node: "lb3"})
			}
		})
		for _, node := range []string{"lb1", "lb2", "lb3"} {
			w.edit(node, func(r *api.NodeReport) {
				if time.Now().Before(until) {
					r.Level++
				}
			})
		}
		const finish = "skein cluster upgrade --finish --socket ./skein.sock"
		w.says(finish, "has ended on lb1", "still in force on lb3", "exit 1")
		time.Sleep(time.Until(until) - time.Second) // The file of lb3 is gone, and it has not noticed that.
		w.says(finish, "The upgrade is finished", "exit 0")
	})
}
