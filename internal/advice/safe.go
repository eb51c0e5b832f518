package advice

import (
	"slices"
	"strings"
	"unicode"
)

var (
	safePrograms = []string{Program, "df -h", "openssl x509 -enddate -noout -in"}
	// safeFlags are those that nodes suggest, so --yes and --exec are not among them.
	safeFlags = []string{
		"--by-hand", "--dir", "--genesis", "--help", "--journal", "--market", "--measured-at", "--meter", "--month", "--part", "--post",
		"--principal", "--reference", "--register", "--result", "--retry", "--scope", "--stage", "--status", "--to",
	}
	// safePairs are flags with their only value. A node must not choose an amount, or a file to overwrite.
	safePairs = []string{
		"--amount AMOUNT", "--counts-from TIME", "--decision-log FILE", "--out FILE", "--owed NUMBER", "--reason excluded",
		"--reason not_owed", "--start REGISTER", "--statement FILE",
	}
)

// IsSafe reports whether a page may offer a node's text for copying: it is one simple command with known flags.
func IsSafe(text string) bool {
	if strings.ContainsFunc(text, func(r rune) bool { return unicode.Is(unicode.C, r) }) {
		return false
	}
	for _, program := range safePrograms {
		if rest, found := strings.CutPrefix(text, program+" "); found {
			return areSafe(Parse(rest))
		}
	}
	return text == "timedatectl"
}

func areSafe(words []string) bool {
	for i, word := range words {
		isValue := word != "" && !strings.HasPrefix(word, "-")
		isPair := i+1 < len(words) && slices.Contains(safePairs, word+" "+words[i+1])
		if !isValue && !isPair && !slices.Contains(safeFlags, word) {
			return false
		}
	}
	return len(words) > 0
}
