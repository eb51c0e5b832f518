package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
)

// printMessage writes a message for people to standard error. Its own failure cannot be
// reported anywhere.
func printMessage(c *cli.Context, format string, args ...any) {
	_, _ = io.WriteString(c.App.ErrWriter, words.Escape(fmt.Sprintf(format, args...)))
}

// printf writes a result as text or as one line of JSON. It escapes control characters.
func printf(c *cli.Context, format string, args ...any) error {
	return writeResult(c, words.Escape(fmt.Sprintf(format, args...)))
}

// writeResult writes a result that may contain escape sequences for the terminal.
func writeResult(c *cli.Context, text string) error {
	if _, err := io.WriteString(c.App.Writer, text); err != nil {
		return fmt.Errorf("writing the result: %w", err)
	}
	return nil
}

// printJSON writes a result as indented JSON.
func printJSON(c *cli.Context, v any) error {
	encoder := json.NewEncoder(c.App.Writer)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return fmt.Errorf("writing the result: %w", err)
	}
	return nil
}

// writeOutput writes a result to the file named by --out, else to standard output. It does
// not overwrite a file, which could hold a signature.
func writeOutput(c *cli.Context, data []byte) error {
	return writeOutputFrom(c, bytes.NewReader(data))
}

// writeOutputFrom is writeOutput for content that is too large for memory.
func writeOutputFrom(c *cli.Context, data io.Reader) error {
	path := c.String("out")
	if path == "" || path == "-" {
		if _, err := io.Copy(c.App.Writer, data); err != nil {
			return fmt.Errorf("writing the result: %w", err)
		}
		return nil
	}
	if err := createFileFrom(path, data); err != nil {
		return err
	}
	printMessage(c, "Wrote %s.\n", path)
	return nil
}

func createFile(path string, data []byte) error {
	return createFileFrom(path, bytes.NewReader(data))
}

// createFileFrom creates a file. After a failure there is no partial file.
func createFileFrom(path string, data io.Reader) error {
	err := smallfile.Create(path, data)
	if errors.Is(err, os.ErrExist) {
		return withAdvice(fmt.Errorf("%s exists already and is not overwritten", path), "Name another file, or remove that one.")
	}
	if err != nil {
		return fmt.Errorf("writing the result: %w", err)
	}
	return nil
}
