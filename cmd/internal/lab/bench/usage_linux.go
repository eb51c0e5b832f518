package bench

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

// clockTicks is Linux's unit of processor time in /proc: a hundredth of a second on all
// architectures that Go supports.
const clockTicks = 100

// usageOf reads the resources of a running process.
func usageOf(pid int) (usage, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return usage{}, err
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return usage{}, err
	}
	return parseProc(string(stat), string(status))
}

// parseProc parses /proc/PID/stat and /proc/PID/status. The process's name may contain
// anything, so the fields count from after its closing parenthesis.
func parseProc(stat, status string) (usage, error) {
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	const userTime, systemTime = 11, 12
	if len(fields) <= systemTime {
		return usage{}, fmt.Errorf("the process statistics have only %d fields", len(fields))
	}
	user, err := strconv.ParseUint(fields[userTime], 10, 64)
	if err != nil {
		return usage{}, err
	}
	system, err := strconv.ParseUint(fields[systemTime], 10, 64)
	if err != nil {
		return usage{}, err
	}
	u := usage{cpuSeconds: float64(user+system) / clockTicks}
	for line := range strings.Lines(status) {
		name, rest, _ := strings.Cut(line, ":")
		into := map[string]*int64{"VmRSS": &u.rss, "RssAnon": &u.anonymous}[name]
		if into == nil {
			continue
		}
		if *into, err = strconv.ParseInt(strings.Fields(rest)[0], 10, 64); err != nil {
			return usage{}, err
		}
		*into <<= 10
	}
	return u, nil
}

// loadAverage returns the machine's load in the last minute, before the run.
func loadAverage() float64 {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return 0
	}
	first, _, _ := bytes.Cut(text, []byte(" "))
	load, err := strconv.ParseFloat(string(first), 64)
	if err != nil {
		return 0
	}
	return load
}

// detachedProcess keeps a terminal's Ctrl-C from the nodes, which are stopped in order,
// and kills them if this process is killed. The kernel does the latter when the starting
// thread ends. So the process must be started and awaited on one thread.
func detachedProcess() *syscall.SysProcAttr {
	runtime.LockOSThread()
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
