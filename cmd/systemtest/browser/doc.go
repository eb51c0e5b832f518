// Package browser opens the pages of a running demo in Chromium, as people do. It answers their questions by
// clicking from the first page, follows every link, and looks for barriers with axe in both colours and widths.
// It also checks receipts without a network, and holds the verifier of the pages to the test vectors.
//
// It is a module of its own, so that programs that use Tallyvault need no browser:
//
//	make browser
//	make picture
//	go -C cmd/systemtest/browser test -tags system -pictures DIR
//
// Without Chromium the tests are skipped and say so. AXE names the file axe.min.js of the npm package axe-core.
package browser
