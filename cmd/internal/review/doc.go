// Package review has all that is checked and shown before a signature.
package review
