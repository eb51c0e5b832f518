// Package cli is the command line: the tree of commands, help, completion and the manual page.
//
// The packages below it implement the nouns, such as market or treasury. They parse flags, read
// files and connect the other packages, and hold no rules of the cluster. Only claim and verify import the
// fund directly. Neither serve nor signing imports office, fund or lab, even indirectly,
// and serve does not import review.
//
// A setting comes from its flag, else from its environment variable (TALLYVAULT_ and the
// flag's name), else from the file named by --config, else from the values that
// "tallyvault use" has saved. Results go to standard output, messages for people to
// standard error. The exit status is 0 for success, 1 for a refusal or a failure, 2 for a
// mistake in the command line, and 3 when it is unknown whether a command took effect. A panic
// ends the program with SIGABRT.
package cli
