package state

import "testing"

func TestOnlyAWrittenServerCanBeBroughtBack(t *testing.T) {
	first, second := ServerKey{"shop", "a"}, ServerKey{"shop", "b"}
	l := newLog(t)
	l.must(foundCmd(), SetConfig{Text: []byte("x"), Scope: Scope{Servers: []ServerKey{first, second}}})
	for level := l.Views().Get().Level(); level < EntryLevel; level++ {
		l.must(Raise{To: level + 1, Members: []string{"lb1"}})
	}
	back := EditServer{ServerKey: second, ServerEntry: ServerEntry{Address: "192.0.2.2:80"}, Written: true}
	l.must(EditServer{ServerKey: second}, back)
	if entries := l.Views().Get().ServerEntries; len(entries) > 0 {
		t.Errorf("the written server still has an entry: %v", entries)
	}
	back.Server = "c"
	if got := l.do(back); got.Code != UnknownServer {
		t.Errorf("a server that the text lacks: got %+v", got)
	}
}
