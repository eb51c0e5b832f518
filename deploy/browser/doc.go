// Package browser keeps a released import path, and is empty. The tests in a browser are in cmd/systemtest/browser.
package browser
