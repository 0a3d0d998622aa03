package state

import (
	"testing"
)

func TestOlderEntriesGiveTheSameAccessChange(t *testing.T) {
	key := []byte("key")
	for _, c := range []struct {
		cmd           Command
		want          AccessChange
		losesPassword bool
	}{
		{PutUser{Name: "bob", New: true, Role: Viewer, Hash: "h", Key: key}, AccessChange{User: "bob", Added: true, Role: Viewer, Password: true}, false},
		{PutUser{Name: "ann", Hash: "h", Key: key}, AccessChange{User: "ann", Password: true}, false},
		{PutUser{Name: "ann", Role: Administrator, Key: key}, AccessChange{User: "ann", Role: Administrator}, true},
		{PutUser{Name: "ann", Role: Operator, Hash: "h", Key: key}, AccessChange{User: "ann", Role: Operator, Password: true}, true},
		{RemoveUser{Name: "ann"}, AccessChange{User: "ann", Removed: true}, false},
		{RemoveUserToken{User: "ann", ID: "t"}, AccessChange{User: "ann", Token: "t"}, false},
		{RevokeToken{ID: "j"}, AccessChange{Token: "j"}, false},
	} {
		entry := func(level int) Past {
			v := View{Cluster: Cluster{Level: level}, Users: []User{{Name: "ann", Tokens: []UserToken{{ID: "t"}}}}, Tokens: []Token{{ID: "j"}}}
			after, err := v.Preview(c.cmd)
			if err != nil {
				t.Fatal(err)
			}
			return after.History[0]
		}
		stored, older := entry(accessChangeLevel), entry(accessChangeLevel-1)
		stored.What = "in other words"
		if got, complete := stored.AccessChange(); got != c.want || !complete {
			t.Errorf("%s: got %+v, %v, want %+v", older.What, got, complete, c.want)
		}
		c.want.Password = c.want.Password && !c.losesPassword
		if got, complete := older.AccessChange(); got != c.want || complete == c.losesPassword || older.Access != (AccessChange{}) {
			t.Errorf("%+v: got %+v, %v, want %+v", older, got, complete, c.want)
		}
	}
}
