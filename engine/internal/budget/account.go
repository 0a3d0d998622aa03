package budget

// grantable returns how much all Accounts together may hold. If peers filled all those windows at
// once, the level would reach Full at most.
func grantable(used, budget int64) int64 {
	return min(budget/4, budget/100*percent[Full]-used)
}

// Account has the bytes by which the flow-control windows of one connection have grown. A window
// takes no memory until data waits, so no measurement finds it. But it cannot be taken back, so it
// counts from the moment it is granted. An Account is not safe for concurrent use.
type Account struct {
	State *State // Without one, there is no limit.
	held  int
}

// Held returns the bytes that have been taken and not returned.
func (a *Account) Held() int { return a.held }

// Room returns how much more may be taken. A connection leaves at least as much for the others as
// it holds itself.
func (a *Account) Room() int {
	const plenty = 1 << 30
	s := a.State
	switch {
	case s == nil || !s.measured.Load():
		return plenty - a.held
	case s.Level() >= Tight:
		return 0
	}
	free := min(s.grantable.Load()-s.granted.Load(), plenty)
	return int(max(0, free-int64(a.held)) / 2)
}

// Take counts n bytes, for which there is Room.
func (a *Account) Take(n int) {
	a.held += n
	if a.State != nil {
		a.State.granted.Add(int64(n))
	}
}

// Return gives back n bytes, or all that is held if that is less.
func (a *Account) Return(n int) {
	if n = min(n, a.held); n > 0 {
		a.Take(-n)
	}
}
