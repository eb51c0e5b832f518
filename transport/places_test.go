//go:build system && !race

package transport_test

const maxRunning, maxWorking = 14, 5
