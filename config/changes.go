package config

// ChangeSettings is how the cluster checks changes against its traffic.
type ChangeSettings struct {
	NoSample bool // The nodes keep no sample of their traffic.
	Strict   bool // A change that harms sampled requests needs a confirmation, whoever sends it.
}

func (p *parser) changes(b *body) {
	c := &p.config.Changes
	changeSettings.read(b, c)
	if c.Strict && c.NoSample {
		p.errorf(b.valueRange("strict"), "delete one of them", `"strict" has nothing to judge by with sample = false`)
	}
	b.done()
}

func describeChanges(c ChangeSettings) object {
	attrs := changeSettings.describe(&c)
	return object{"changes", "sample " + attrs[0].value + ", strict " + attrs[1].value, attrs}
}
