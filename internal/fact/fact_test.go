package fact

import "testing"

func TestEveryRowIsComplete(t *testing.T) {
	for _, k := range table {
		if k.Section == Unlisted {
			if k.Code != "" || k.Fitness == nil {
				t.Errorf("only a rule of fitness may be unlisted: %+v", k)
			}
			continue
		}
		if first, _ := Named(k.Code); first != k {
			t.Errorf("the code %q is empty, or declared twice", k.Code)
		}
		if k.Meaning == "" || k.Remedy == "" {
			t.Errorf("%s lacks its words for the manual", k.Code)
		}
		if (k.Severity == "") != (k.Section == Reasons) {
			t.Errorf("%s has the severity %q in the section %q", k.Code, k.Severity, k.Section)
		}
	}
}

func TestRulesHaveOneOrder(t *testing.T) {
	rules := Rules()
	for i, r := range rules[1:] {
		if before := rules[i]; before.Rank == r.Rank || r.Effect == Loses && before.Effect != Loses {
			t.Errorf("%s must not follow %s with the rank %d", r.Code, before.Code, r.Rank)
		}
	}
}
