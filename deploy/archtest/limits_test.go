package archtest

import (
	"fmt"
	"go/constant"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	limitsPage = "docs/limits.md"
	// limitSources names the constants of each row, which users do not need.
	limitSources = "deploy/archtest/testdata/limits.txt"
)

// internalGroup is a set of limits that the page leaves out for one reason. Each word of names is a package
// with those below it (cmd/internal/lab/...), or a constant (cluster.maxBatch).
type internalGroup struct{ reason, names string }

var internalLimits = []internalGroup{
	{"tools for measuring and showing the product; their help states their ranges", `cmd/internal/lab/...`},
	{"weights of guesses about a file, which refuse nothing that the page allows", `cmd/internal/office/meterdata/portalcsv/... cmd/internal/office/meterdata/evidence/...
		intervals.mostFromZero intervals.mostOfSite intervals.mostUnusual greenbutton.maxResolutions sepa.maxOtherDigits`},
	{"defences against hostile members and damaged files; honest nodes and whole files stay below them", `cluster/raftguard/... cluster/logstore/...
		cluster.maxCheckHead cluster.maxClock cluster.maxLeniency cluster.maxMembersBytes cluster.maxNoteBytes cluster.maxPoll cluster.maxReceiving cluster.maxSmallBytes
		cluster.maxTickDistance cluster.uselessBurst cluster.uselessPerSecond peer.MaxEntriesBytes peer.maxAnswerBytes peer.maxUnansweredBytes
		peer.maxFrameBytes peer.packedPerSecond peer.maxValueBytes peer.maxValues snapshot.maxChain snapshot.maxEntryBytes snapshot.maxEvidence snapshot.maxHead witness.maxHashes
		journal.maxTileLevel fsm.maxMagic fsm.maxSnapshotHeader fsm.maxSnapshotRow genesis.maxSignatureText proof.maxPath format.MaxHeader
		format.maxJSON nodedir.maxStatement keyfile.maxPlain inbox.maxFile client.maxChainBody client.maxEventLine client.maxNodesBody
		agent.maxLogLine transport.maxActivityBytes transport.maxFilterBytes transport.maxLevelBytes agebackup.maxFile agebackup.maxWindow notify.maxPosition accounting.maxPart`},
	{"sizes of batches, caches and steps of work, and pauses between attempts; the rest follows later", `
		intake.mostLate feed.MaxReadings cluster.leaderlessLimit cluster.maxAppendEntries cluster.maxBatch cluster.maxForwarded cluster.maxHeldBytes cluster.maxMetricAge
		cluster.maxOwnEntries cluster.maxPatienceStep cluster.maxPlaces cluster.maxSharedBatch cluster.maxUnproven journal.filterRowsMax journal.maxGap
		journal.maxFailedReads storagefault.maxOperations storagewatch.maxPlaces cluster.maxDryRunParts cluster.longestSnapshotPause cluster/internal/scrub/...
		ratelimit.maxBuckets statements.mostHours statements.mostSpans witness.longestPause witness.longestHearsay witness.maxAttempts
		fsm.maxDropped fsm.maxLanesForgotten oracle.MaxCascade treasury.MaxLegs treasury.maxBackoff treasury.maxRecalled
		transport.maxAddresses transport.maxEventBytes transport.maxPreallocated transport.maxProven transport.maxScanned transport.maxViolators
		agent.longestPause agent.longestRefusal agent.maxParts agent.maxRebuilds agent.maxRowAge client.longestPause
		client.maxStalls client.mostDoublings device.longestPause outbox.longestPause outbox.maxIdle outbox.maxUnsavedLeaves intake.maxRebuilds migrate.maxPosted
		notify.longestNodePause notify.maxKnownClaims notify.maxRefusals notify.maxAhead backup.longestStep client.maxKeptTiles
		cmd/internal/base/narrow/... meterfilter.maxBytes journal.maxPlainRead signing.longestSigning signing.maxGroupBytes transfer.longestQueue transfer.maxWindow`},
	{"internal flow control and bookkeeping, which refuse no work of a user", `
		client.longestInbox client.longestPublicFetch cluster.commandCallsPerSecond cluster.maxCosignatureCalls
		cluster.maxKeptEntries cluster.longestDueRest cluster.maxOpenCuts cluster.maxOtherCalls cluster.maxPushes cluster.maxRangeBytes cluster.maxStatusStreamBytes
		cluster.maxSubmit cluster.maxSubmitBytes cluster.otherCallsPerSecond flight.MaxTravelling flight.maxTravellingBytes fsm.MaxDueItems
		fsm.MaxEntryBytes fsm.MaxEntryCommands fsm.MaxEntryWork fsm.maxTreasuryItems gateway.maxHeld outbox.maxCommands
		outbox.maxNumbered peer.maxSharedCalls peer.maxSharedPerMember readahead.maxRunning
		status.listLife`},
	{"how much a screen, a message or a log line shows, and thresholds of warnings", `
		accounting.maxDetails cli.maxHelpWidth cli.maxNamesWidth cmd/internal/base/words/... cmd/internal/operator/doctor/... cmd/internal/operator/readiness/... transport/conditions/... transport/explorer/...
		transport/internal/explain/... cluster.maxLineKinds cluster.maxReason fsm.maxDetail fsm.maxQuoted proof.maxWords shell.longestLine format.maxReleaseName importer.maxProblems
		lineplan.mostChoices review.longestInterval review.maxResolvedMeters cell.maxMoment query.maxEvenMoments query.maxSameInvoice query.maxSteps open.entranceLife treasury.maxChain waiting.maxOwedListed`},
	{"guards against overflow, far beyond any real value", `
		decimal.maxDigits fsm.maxStatedMs genesis.maxCreatedAt oracle.maxCount oracle.maxUnixMs governor.MostPpm statements.maxDay query.maxLastingBlocks strict.maxFields
		intervals.maxExponent intervals.maxWrittenExponent greenbutton.maxPower entered.longestCell`},
	{"copies of a limit on the page, and limits that another one there reaches first", `
		journal.MaxRecord oracle.MaxProviders treasury.MaxFloors treasury.MaxProposals agent.maxPayload client.longestWait client.maxBatchBytes
		outbox.maxIDs intake.MaxListed intake.maxInRequest intervals.MaxDecimals intervals.MaxMeterIDLength intervals.MaxQualityLength
		fsm.maxFormat migrate.longestGap migrate.maxName fund.maxNote`},
	{"limits of older releases, which docs/releases states", `inbox.MaxBytes`},
}

func TestLimitsPageStatesTheConstants(t *testing.T) {
	fset := token.NewFileSet()
	all := sources(t, fset)
	known := slices.Concat(constants(t, fset, all), literalLimits(all), probedLimits())
	page, names := readLimitsPage(t), parseLimitSources(readFile(t, limitSources))
	report(t, checkLimits(page, names, known, internalLimits))
	for what := range names {
		if !strings.Contains(page, "| "+what+" |") {
			t.Errorf("%s has a line for %q, which is no row of %s", limitSources, what, limitsPage)
		}
	}
}

// parseLimitSources returns the names of constants, by the first cell of their row.
func parseLimitSources(text string) map[string][]string {
	names := map[string][]string{}
	for line := range strings.Lines(text) {
		if what, list, isRow := strings.Cut(line, " | "); isRow {
			names[what] = append(names[what], strings.Fields(list)...) // a repeated cell then has too many
		}
	}
	return names
}

func readLimitsPage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root, limitsPage))
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// checkLimits compares all tables that have the columns of limitsHeader with the source, and finds the limits
// that they lack.
func checkLimits(page string, names map[string][]string, known []number, internal []internalGroup) (broken []finding) {
	const limitsHeader = "| what | limit | notes |"
	stated, inTable := map[string]bool{}, false
	for i, line := range strings.Split(page, "\n") {
		switch {
		case !strings.HasPrefix(line, "|") || line == limitsHeader:
			inTable = line == limitsHeader
		case inTable && !strings.HasPrefix(line, "|---"):
			for _, reason := range checkLimitRow(line, names, known, stated) {
				broken = append(broken, finding{fmt.Sprintf("%s:%d", limitsPage, i+1), reason})
			}
		}
	}
	for _, group := range internal {
		for _, name := range strings.Fields(group.names) {
			used := false
			for _, n := range known {
				tree, isTree := strings.CutSuffix(name, "...")
				if n.limit && !stated[n.pkg+"."+n.name] && (name == n.short() || isTree && strings.HasPrefix(n.pkg+"/", tree)) {
					stated[n.pkg+"."+n.name], used = true, true
				}
			}
			if !used {
				broken = append(broken, finding{"internalLimits", name + " is no limit, or is on the page: remove it from this list in limits_test.go"})
			}
		}
	}
	for _, n := range known {
		if n.limit && !stated[n.pkg+"."+n.name] {
			broken = append(broken, finding{n.pkg, fmt.Sprintf("the limit %s is missing: give it a row in %s and in %s; if no user can meet it, add it to "+
				"a group of internalLimits in deploy/archtest/limits_test.go", n.short(), limitsPage, limitSources)})
		}
	}
	return broken
}

var (
	quoted = regexp.MustCompile("`[^`]+`")
	// written matches a value for people: 65,535, 2^20, 1/128, 64 KiB, 20 %, 5 min, 14 days, 14d.
	written = regexp.MustCompile(`(\d+(?:,\d{3})*)(?:([\^/])(\d+))?(?: ?(%|(?:[KMG]iB|ms|s|min|h|d|days?)\b))?`)

	timeUnits = map[string]time.Duration{
		"ms": time.Millisecond, "s": time.Second, "min": time.Minute, "h": time.Hour, "d": day, "day": day, "days": day,
	}
	sizeUnits = map[string]int{"KiB": 10, "MiB": 20, "GiB": 30} // powers of two
)

const day = 24 * time.Hour

// checkLimitRow compares the values in the column "limit" with the row's constants, in their order.
// The function adds all of them to stated.
func checkLimitRow(line string, names map[string][]string, known []number, stated map[string]bool) (reasons []string) {
	cells := strings.Split(line, "|")
	if len(cells) != 5 {
		return []string{"write the row with three cells: what, limit and notes"}
	}
	what := strings.TrimSpace(cells[1])
	if len(names[what]) == 0 {
		return []string{fmt.Sprintf("%s has no line for %q", limitSources, what)}
	}
	var wanted []number // with one value each
	pkg := ""
	for _, name := range names[what] {
		if before, rest, has := strings.Cut(name, "."); has && before == strings.ToLower(before) {
			pkg, name = before, rest
		}
		fits := slices.DeleteFunc(slices.Clone(known), func(n number) bool { return n.name != name || n.short() != pkg+"."+name })
		if len(fits) != 1 {
			reasons = append(reasons, fmt.Sprintf("the source has %d constants %s.%s, not one: correct the name, or remove it with its value", len(fits), pkg, name))
			continue
		}
		n := fits[0]
		stated[n.pkg+"."+n.name] = true
		for i := range n.values {
			wanted = append(wanted, number{pkg: n.pkg, name: n.name, values: n.values[i : i+1], unit: n.unit})
		}
	}
	if len(reasons) > 0 {
		return reasons
	}
	values := written.FindAllStringSubmatch(quoted.ReplaceAllString(cells[2], ""), -1)
	if len(values) != len(wanted) || len(values) == 0 {
		return []string{fmt.Sprintf("the row has %d values, and its source %d: name a constant for each value, in the same order", len(values), len(wanted))}
	}
	for i, n := range wanted {
		if !n.is(values[i]) {
			reasons = append(reasons, fmt.Sprintf("the page says %s, but %s is %s: correct the page", values[i][0], n.short(), n.text()))
		}
	}
	return reasons
}

// is reports whether a match of written has the number's value. Times, and nothing else, must have a unit of time.
func (n number) is(match []string) bool {
	whole := func(text string) constant.Value {
		return constant.MakeFromLiteral(strings.ReplaceAll(text, ",", ""), token.INT, 0)
	}
	value, unit := whole(match[1]), match[4]
	switch match[2] {
	case "/":
		value = constant.BinaryOp(value, token.QUO, whole(match[3]))
	case "^":
		exponent, err := strconv.ParseUint(match[3], 10, 8)
		if match[1] != "2" || err != nil {
			return false
		}
		value = powerOfTwo(int(exponent))
	}
	switch {
	case (n.unit != 0) != (timeUnits[unit] != 0):
		return false
	case n.unit != 0:
		value = constant.BinaryOp(value, token.MUL, constant.MakeInt64(int64(timeUnits[unit]/n.unit)))
	case unit == "%":
		value = constant.BinaryOp(value, token.QUO, whole("100"))
	default:
		value = constant.BinaryOp(value, token.MUL, powerOfTwo(sizeUnits[unit]))
	}
	return constant.Compare(value, token.EQL, n.values[0])
}

func (n number) text() string {
	if count, exact := constant.Int64Val(constant.ToInt(n.values[0])); exact && n.unit != 0 {
		return (time.Duration(count) * n.unit).String()
	}
	return n.values[0].ExactString()
}

func TestFaultsOfLimitsPageAreNoticed(t *testing.T) {
	fset := token.NewFileSet()
	known := constants(t, fset, []source{
		{pkg: "x/a", file: parse(t, fset, "a.go", `package a; import ("time"; "`+module+`/b"; "example.org/c")
			const (maxBody = 2 * b.Block; MaxAgeMs = 14 * 86_400_000; linkLife = 5 * time.Minute; maxCache = c.Size; other = 1; maxWord = "a")`)},
		{pkg: "b", file: parse(t, fset, "b.go", `package b; const Block = 32 << 10`)},
		{pkg: "b", test: true, file: parse(t, fset, "b_test.go", `package b; const maxTries = 3`)},
	})
	const page = "| what | limit | notes |\n|---|---|---|\n" +
		"| body | 64 KiB | status 413 |\n" +
		"| times | 14 days; `x1` 5 min | |\n"
	const names = "body | a.maxBody\ntimes | a.MaxAgeMs linkLife\n"
	for _, c := range []struct {
		name, old, new, internal string
		want                     []string
	}{
		{"a true page", "", "", "a.maxCache", nil},
		{"all digits", "64 KiB", "65,536 bytes", "a.maxCache", nil},
		{"a power", "64 KiB", "2^16", "a.maxCache", nil},
		{"short days", "14 days", "14d", "a.maxCache", nil},
		{"an internal package", "", "", "x/...", nil},
		{"a wrong value", "64 KiB", "65,535", "a.maxCache", []string{"limits.md:3: the page says 65,535, but a.maxBody is 65536"}},
		{"a wrong unit", "5 min", "5 s", "a.maxCache", []string{"limits.md:4: the page says 5 s, but a.linkLife is 5m0s"}},
		{"a time without a unit", "14 days", "1,209,600,000", "a.maxCache", []string{"a.MaxAgeMs is 336h"}},
		{"a value without a constant", "64 KiB", "64 KiB, 8 lines", "a.maxCache", []string{"has 2 values, and its source 1"}},
		{"an unknown constant", "a.maxBody", "a.maxBytes", "a.maxCache", []string{"0 constants a.maxBytes", "a.maxBody is missing"}},
		{"a constant without a value", "a.maxBody", "a.maxCache", "a.maxBody", []string{"a.maxCache is unknown"}},
		{"a lost cell", "| status 413 ", "", "a.maxCache", []string{"three cells", "a.maxBody is missing"}},
		{"a renamed row", "| body |", "| request |", "a.maxCache", []string{`no line for "request"`, "a.maxBody is missing"}},
		{"a missing limit", "", "", "", []string{"x/a: the limit a.maxCache is missing"}},
		{"a needless exception", "", "", "a.maxCache a.maxBody a.maxGone", []string{"a.maxBody is no limit, or is on the page", "a.maxGone"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			changed := func(text string) string { return strings.Replace(text, c.old, c.new, 1) }
			expect(t, checkLimits(changed(page), parseLimitSources(changed(names)), known, []internalGroup{{"a test", c.internal}}), c.want...)
		})
	}
}
