package main

import (
	"context"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// watchedSick replaces watched for a sick host, which only health checks can find.
const watchedSick = 15 * time.Second

// withSicknesses adds a scenario for each way in which the holder can be half broken.
func withSicknesses(all []scenario) []scenario {
	for _, sickness := range lab.Sicknesses {
		all = append(all, scenario{
			key: sickness.Key, title: sickness.Title, moves: true, sick: true, once: true,
			by: []string{"skein-two", "keepalived", "keepalived-tracking"},
			do: func(_ context.Context, v *venue, h *lab.Host) (err error) {
				v.thaw, err = sickness.Inflict(h, v.proxy(h).Pid)
				return err
			},
			undo: thaw,
		})
	}
	return all
}

func (s *scenario) watchedFor() time.Duration {
	if s.sick {
		return watchedSick
	}
	return watched
}
