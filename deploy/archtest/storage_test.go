package archtest

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// unreportedFiles are the sources of a node that use files and report no fault, by the reason why they need not. An
// entry is a file or a directory.
var unreportedFiles = map[string]string{
	"they are not a part of a running node": `cluster/audit cluster/backup transport/agent transport/client
		cluster/checkstore.go cluster/startcheck.go cluster/newera.go cluster/oldera.go cluster/survivor.go cluster/cosign/deprecated.go`,
	"they run at the start, where an error refuses it": `cluster/datadir.go cluster/membersfile.go cluster/versions.go`,
	"an error ends the node": `cluster/logstore cluster/cosign cluster/members.go cluster/oldcopy.go cluster/removal.go
		cluster/proofs.go cluster/fork.go`,
	"package storagewatch reports their errors": `cluster/journal cluster/incoming.go cluster/snapshotfiles.go cluster/tailreference.go`,
	"their only caller reports their errors": `cluster/statements/index.go cluster/witness/rests.go transport/certificate.go
		transport/inbox/item.go`,
	"the file is the program, not its storage":                                       `transport/nodereport.go`,
	"only tallyvault open reads the file, which names the time zone of its computer": `transport/explorer/zone.go`,
}

// No error of a running node's storage may end in the log alone.
func TestUsersOfFilesReportFaults(t *testing.T) {
	usesFile := regexp.MustCompile(`\b(os\.(Open|OpenFile|Create\w*|Read\w+|WriteFile|Remove\w*|Rename|Mkdir\w*|Link)|durable\.\w+|private\.(\w+File|MkdirAll)|limited\.Read(Small|File)|writeStamped)\(`)
	ofNode := regexp.MustCompile(`^(cluster|transport)/.*\.go$`)
	var excused []string
	for _, names := range unreportedFiles {
		excused = append(excused, strings.Fields(names)...)
	}
	for _, name := range files(t) {
		if !ofNode.MatchString(name) || strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/") {
			continue
		}
		listed := slices.ContainsFunc(excused, func(e string) bool { return e == name || strings.HasPrefix(path.Dir(name)+"/", e+"/") })
		if text := readFile(t, name); !listed && usesFile.MatchString(text) && !strings.Contains(text, "storagefault.") {
			t.Errorf("%s uses a file: report the result to package internal/storagefault, or give the reason in unreportedFiles", name)
		}
	}
}
