package terminal

import (
	"io"
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/term"

	"github.com/tallyvault/tallyvault/internal/advice"
)

const (
	keyboardPath = "CONIN$"
	screenPath   = "CONOUT$"

	// systemArgument adds the double quotes of [ForShell] to the pattern of a command's argument.
	systemArgument = advice.Quotation + "|"
)

// EnableEscapes makes the console that shows a stream obey escape sequences.
func EnableEscapes(stream io.Writer) (restore func()) {
	var before uint32
	file, isFile := stream.(*os.File)
	if !isFile || windows.GetConsoleMode(windows.Handle(file.Fd()), &before) != nil {
		return func() {}
	}
	set := func(mode uint32) {
		_ = windows.SetConsoleMode(windows.Handle(file.Fd()), mode) // a legacy console refuses it, and still shows all text
	}
	set(before | windows.ENABLE_PROCESSED_OUTPUT | windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
	return func() { set(before) }
}

// HasOwnWindow reports whether the program reads from a console that it shares with no shell, as after a double click.
// Windows closes such a window at the program's end.
func HasOwnWindow() bool {
	var processes [2]uint32
	list := windows.NewLazySystemDLL("kernel32.dll").NewProc("GetConsoleProcessList")
	count, _, _ := list.Call(uintptr(unsafe.Pointer(&processes[0])), uintptr(len(processes))) // 0 without a console
	return count == 1 && term.IsTerminal(int(os.Stdin.Fd()))
}
