package fact

// Fields are the facts that have fields of their own in the reports and the gossip of released
// versions. A new fact gets none: it travels by its code.
type Fields struct {
	DiskFailed, DiskHangs bool
	DiskError             string
	Outdated              string
	HostUnfit             []string
}

// Fields returns the released form of s.
func (s Set) Fields() (fields Fields) {
	for _, f := range s {
		switch f.Kind {
		case DiskFailed:
			fields.DiskFailed, fields.DiskError = true, f.Cause
		case DiskHangs:
			fields.DiskHangs = true
		case VersionTooOld:
			fields.Outdated = f.Cause
		case HostUnfit:
			fields.HostUnfit = append(fields.HostUnfit, f.Cause)
		}
	}
	return fields
}

// Facts is the inverse of Set.Fields. An older node may set a field without raising its alarm.
func (fields Fields) Facts() (s Set) {
	if fields.DiskFailed {
		s = append(s, Fact{Kind: DiskFailed, Cause: fields.DiskError})
	}
	if fields.DiskHangs {
		s = append(s, Fact{Kind: DiskHangs})
	}
	if fields.Outdated != "" {
		s = append(s, Fact{Kind: VersionTooOld, Cause: fields.Outdated})
	}
	for _, cause := range fields.HostUnfit {
		s = append(s, Fact{Kind: HostUnfit, Cause: cause})
	}
	return s
}
