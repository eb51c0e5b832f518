// Package terminal opens and measures a terminal, and breaks prose into rows that fit it.
//
// The code that prints a finished text calls [Width.Fold] once. Data that people copy, such as JSON, keys and sheets,
// must not go through it. Pipes and files have the width [None], and their bytes never depend on a window.
package terminal

import (
	"errors"
	"io"
	"os"

	"golang.org/x/term"
)

// Width is the number of columns of a terminal.
type Width int

// None is the width of a pipe, a file, or a terminal of unknown size.
const None Width = 0

// Size returns the present size of the terminal that shows a stream. It reports false if there is no terminal.
func Size(stream io.Writer) (width Width, height int, ok bool) {
	if outer, wraps := stream.(interface{ Unwrap() io.Writer }); wraps {
		stream = outer.Unwrap()
	}
	file, isFile := stream.(*os.File)
	if !isFile {
		return None, 0, false
	}
	columns, height, err := term.GetSize(int(file.Fd()))
	if err != nil {
		return None, 0, false
	}
	return Width(columns), height, true
}

// WidthOf returns the width of [Size].
func WidthOf(stream io.Writer) Width {
	width, _, _ := Size(stream)
	return width
}

// A Console is the terminal of this process. It works even if the standard streams are pipes.
type Console struct{ Keyboard, Screen *os.File }

// Open opens the terminal of this process, and fails if there is none.
func Open() (Console, error) {
	keyboard, err := os.OpenFile(keyboardPath, os.O_RDWR, 0)
	if err != nil {
		return Console{}, err
	}
	screen, err := os.OpenFile(screenPath, os.O_RDWR, 0)
	if err != nil {
		return Console{}, errors.Join(err, keyboard.Close())
	}
	return Console{keyboard, screen}, nil
}

// Close closes both files. A terminal has no buffer that could be lost.
func (c Console) Close() {
	_ = c.Keyboard.Close()
	_ = c.Screen.Close()
}

// IsKeyboard reports whether input comes from a terminal.
func IsKeyboard(in io.Reader) bool {
	file, is := in.(*os.File)
	return is && term.IsTerminal(int(file.Fd()))
}
