package plan

// limitRate converts what a client uses into the time that its account keeps. Immutable.
//
// Accounts have a meaning only under one rate. So that rate is kept with them, and also applies to
// the requests of an earlier plan.
type limitRate struct {
	interval int64 // ns for a request; 0: any number of requests
	burst    int64 // ns that a client may be ahead
	speed    speed // A table of bytes has it in the place of interval.
}

// cost returns the time that n requests take. It stays far enough below 63 bits for sums.
func (r *limitRate) cost(n int64) int64 { return r.interval * min(n, (1<<61)/max(r.interval, 1)) }

// unit returns the time of one request or byte.
func (r *limitRate) unit() float64 {
	if r.speed.rate > 0 {
		return 1 / r.speed.rate
	}
	return float64(r.interval)
}

// convert returns how far a client is ahead under r, which was so far ahead under old. Neither its
// count nor its share of the burst grows, so the change itself takes no client over the limit.
func (r *limitRate) convert(ahead int64, old *limitRate) int64 {
	if old.burst == 0 {
		return 0
	}
	factor := min(r.unit()/old.unit(), float64(r.burst)/float64(old.burst))
	return min(r.burst, int64(float64(min(ahead, old.burst))*factor))
}

// ActivateLimits puts the rates of p into force for the accounts that it has inherited. Compiling
// cannot do that, because the plan may still be rejected. now is as for Limit.Allow.
func (p *Plan) ActivateLimits(now int64) {
	for _, l := range p.limits {
		l.table.setRate(l.limitRate, now)
		for _, f := range [...]flowLimit{l.response, l.request} {
			if f.table != nil {
				f.table.setRate(f.rate, now)
			}
		}
	}
}

// setRate converts all accounts. Bans keep their end.
func (t *limitTable) setRate(r limitRate, now int64) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		if *s.rate != r {
			for k := range s.buckets {
				s.buckets[k].convert(s.rate, &r, now)
			}
			s.rate = &r
		}
		s.mu.Unlock()
	}
}

func (b *limitBucket) convert(from, to *limitRate, now int64) {
	for i := range b.accounts {
		a := &b.accounts[i]
		a.unreported &= 1 // Other nodes would charge these requests at the new rate.
		if at := a.present(now); a.due > at {
			a.due = at + to.convert(a.due-at, from)
		}
	}
}
