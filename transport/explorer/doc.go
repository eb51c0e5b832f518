// Package explorer shows a cluster to people, as web pages.
//
// A page draws only what the API answers to its reader. So pages, command line and programs show the
// same figures, and a page cannot show more than its reader may know. [Config.Read] connects the two: on
// a node it is the server itself, in "tallyvault open" the reader's own client.
//
// A page reads typed routes through its visit, which keeps the first error and then reads no more. So the code of
// a page checks no errors, and its reader gets either the page or the reason why there is none. A page can do without a
// few reads. If one of them fails, the frame shows a gap with the cause and the next step, and the page does not say that
// nothing waits. A part that the reader may not read is left out, and is no gap.
//
// In "tallyvault open" the visit makes independent reads side by side, by running the code of the page several times. So that
// code has no effect besides its result. It takes names from the address where it can, and not from an earlier answer.
//
// Members choose names, titles and memos, and a node can lie to "tallyvault open". So every value is escaped
// for its place in the page, also in charts. The tests draw all pages from invented answers that try to break
// out. A page links only to what its reader may open; [api.Reader] has the rights.
//
// In a fund, the menu and the pages leave out the parts that it does not use. The node names them in [api.Uses].
//
// A node of an older release lacks some routes. The pages leave those parts out.
//
// Every read accepts the state of the answering node, so no page waits for a leader. While too few nodes run, each
// page says from when its figures are.
//
// The pages sign nothing. In "tallyvault open" they can have forms, which that program receives; see [Action].
//
// Every page and form works without scripts. The script adds the reader's time zone, buttons that copy a
// command, and the refresh after a change. Nothing comes from another site.
//
// Three pages can also be files for people without this program: a receipt or the proof of a claim that checks itself
// ([Paper]), the totals of some claims ([Report]), and the story of a payment for a board ([PaymentFile]).
package explorer
