package pages

import "testing"

func TestApprovalIsAddedOnlyWhereThePageOmitsIt(t *testing.T) {
	all, err := readText(t, `# A
    tallyvault deposit --post
    tallyvault command approve ID --key ben.key
    tallyvault rename --post
# B
    tallyvault command pending
`)
	if err != nil {
		t.Fatal(err)
	}
	const waits = "Next: tallyvault command approve 12ab"
	for i, want := range []string{"", "", "tallyvault command approve 12ab --key ben.key", ""} {
		if got := Approval(all[i], waits); got != want {
			t.Errorf("%s is followed by %q, want %q", all[i], got, want)
		}
	}
	if got := Approval(all[2], "accepted: rename"); got != "" {
		t.Errorf("an accepted command is followed by %q", got)
	}
}
