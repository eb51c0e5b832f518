package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestDeprecatedNamesAreNotCompleted(t *testing.T) {
	for line, hidden := range map[string]string{
		"node c": "cancel-replacement", "provider s": "statement", "serve --p": "--public-reads", "deposit --a": "--asset", "bench --": "--vs-etcd",
	} {
		if found := candidates(testApp(), strings.Fields(line)); len(found) == 0 || slices.Contains(found, hidden) {
			t.Errorf("%q completes to %v", line, found)
		}
	}
}
