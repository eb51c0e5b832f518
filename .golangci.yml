# Few linters, each for a reason. Rules that only this project has (layers of imports,
# limits of pure code) are in deploy/archtest, whose messages give the reasons.
version: "2"

run:
  build-tags: [system]

linters:
  default: none
  enable:
    - errcheck # an ignored error of a write, sync or close is lost data
    - govet # mistakes that the compiler accepts: copied locks, wrong verbs, lost cancels
    - staticcheck # known patterns of bugs, and deprecated functions
    - ineffassign # an unused value is often unfinished work
    - unused # and so is unused code
    - unconvert # needless conversions hide those that truncate
    - bodyclose # an open response body keeps its connection
    - errorlint # errors arrive wrapped: compare them with errors.Is and errors.As
    - nilerr # an error was checked, and nil returned
    - exhaustive # every switch must handle a new kind of outcome
    - forbidigo # see below
    - funlen # at most seventy lines
  settings:
    errcheck:
      exclude-functions:
        # Messages for people on a terminal: a failure cannot be reported anywhere.
        # Results on stdout are written through checked writers.
        - fmt.Fprint(os.Stderr)
        - fmt.Fprintf(os.Stderr)
        - fmt.Fprintln(os.Stderr)
        # Durable files are synced first, and that error is checked. A failed close
        # then loses nothing, nor does it after reading.
        - (*os.File).Close
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (net.Conn).Close
        - (net.Listener).Close
    staticcheck:
      checks:
        - all
        - -QF* # other ways to write the same code
        - -ST* # gofumpt and reviewers check the style
        - -SA5008 # unaware of the tag options of the strict parser and of json v2
    exhaustive:
      default-signifies-exhaustive: true
    funlen:
      lines: 70
      statements: -1
      ignore-comments: true
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait for a state with a time limit, or use a timer that a context can end
        - pattern: ^time\.(Now|Since|Until|After|Tick|NewTimer|NewTicker|AfterFunc)$
          msg: below cluster the time is a number in the entry
        - pattern: ^(math/)?rand(/v2)?\.
          pkg: ^(math/rand|math/rand/v2|crypto/rand)$
          msg: below cluster nothing is random; every replica must reach the same state
        - pattern: ^fmt\.Print(f|ln)?$
          msg: write results to the given output, and messages for people to stderr
        - pattern: ^print(ln)?$
          msg: left over from debugging
        - pattern: ^(os\.Exit|log\.Fatal(f|ln)?)$
          msg: return the error; main decides how the process ends
        - pattern: ^keyfile\.WorkFactor$
          msg: only tests may weaken the encryption of key files
  exclusions:
    # The default presets would drop some findings.
    presets: []
    rules:
      # Clocks and random numbers are forbidden only in the pure layers, and not in
      # their tests.
      - path: _test\.go$|^(cluster|transport|cmd|deploy|internal/testrun|internal/loopback|internal/wait|internal/retryafter|internal/storagefault|internal/transfer|internal/slowlink|internal/private)/
        linters: [forbidigo]
        text: below cluster
      - path: ^cmd/tallyvault/main(_test)?\.go$
        linters: [forbidigo]
        text: main decides
      - path: _test\.go$|^cmd/internal/base/files/keyfile/
        linters: [forbidigo]
        text: only tests may
      # Raft's library no longer uses these fields, so they carry signatures (package raftguard).
      - linters: [staticcheck]
        text: use RPCHeader.Addr instead
      # These files keep and test the names of earlier releases.
      - path: (^|/)deprecated[a-z_]*\.go$
        linters: [staticcheck]
        text: SA1019
      # Tests have long stories and tables, and files left open are closed at their end.
      - path: _test\.go$
        linters: [funlen, errcheck, bodyclose]

issues:
  # Report all findings, not the first fifty of a kind.
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable:
    - gofumpt # one format, so that diffs show real changes
