package shell

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/urfave/cli/v2"
)

// A level such as error+100000 would hide even errors.
func TestLogLevelIsAName(t *testing.T) {
	for name, want := range map[string]slog.Level{"debug": slog.LevelDebug, "WARN": slog.LevelWarn, "error+100000": 0, "info-4": 0, "": 0} {
		flags := flag.NewFlagSet("", flag.ContinueOnError)
		flags.String("log-level", name, "")
		flags.String("log-format", "text", "")
		c := cli.NewContext(cli.NewApp(), flags, nil)
		c.Command = &cli.Command{Flags: LogFlags()}
		_, level, err := Logger(c)
		if want == 0 && err == nil || want != 0 && (err != nil || level.Level() != want) {
			t.Errorf("--log-level %q: %v, %v", name, level, err)
		}
	}
}

// The log translates errors for people, and keeps the original text for searches.
func TestLogKeepsOriginalError(t *testing.T) {
	var text, lines bytes.Buffer
	options := &slog.HandlerOptions{ReplaceAttr: plainErrors}
	for _, h := range []slog.Handler{slog.NewTextHandler(&text, options), slog.NewJSONHandler(&lines, options)} {
		log := slog.New(h)
		log.Warn("sending failed", "error", fmt.Errorf("node-b: %w", syscall.ECONNREFUSED), "again_in", "2s")
		log.Warn("sending failed", "error", errors.New("our own words"))
	}
	for _, want := range []string{
		`error="node-b: nothing listens at this address" original_error="node-b: connection refused" again_in=2s`, `error="our own words"` + "\n",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no %s in\n%s", want, text.String())
		}
	}
	for _, want := range []string{
		`"error":"node-b: nothing listens at this address","original_error":"node-b: connection refused","again_in":"2s"}`, `"error":"our own words"}`,
	} {
		if !strings.Contains(lines.String(), want) {
			t.Errorf("no %s in\n%s", want, lines.String())
		}
	}
}
