package api

import "strings"

// alarmKey identifies an alarm for as long as it lasts. It is the subject of the alarm's stored
// events. Older nodes send no code, so their alarms are identified by their text.
func alarmKey(a Alarm) string {
	if a.Code == "" {
		return "alarm " + a.Node + " " + unnumbered(a.What)
	}
	return "alarm:" + a.Code + " " + a.Node + " " + a.Subject
}

// alarmCode returns the code in a key that alarmKey has made, and "" for any other key.
func alarmCode(key string) string {
	rest, ok := strings.CutPrefix(key, "alarm:")
	if !ok {
		return ""
	}
	code, _, _ := strings.Cut(rest, " ")
	return code
}

// alarmState is the state of a raised alarm in its events. A change of severity is an event too.
func alarmState(a Alarm) string {
	if a.Code == "" {
		return "raised"
	}
	return string(a.Severity)
}

// Alarms returns the alarms of the whole cluster, as Observe has last found them.
func (s *Server) Alarms() []Alarm {
	if status := s.seen.status.Get(); status != nil {
		return status.Alarms
	}
	return nil
}
