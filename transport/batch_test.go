package transport

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// The leader was lost with the first part. The next one would use up the nonces of commands that may not be logged.
func TestALaneWaitsBehindAnUnknownOutcome(t *testing.T) {
	signer := command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	lines := make([]line, batchPart+2)
	for i := range lines {
		meter := "roof"
		if i == batchPart+1 {
			meter = "barn"
		}
		e, err := signer.Build(&fsm.SubmitReading{Market: "energy", Meter: meter, MeasuredAt: 3}, "m/"+meter, uint64(i+1), time.Now(), time.Hour)
		if err == nil {
			lines[i].command, err = command.Parse(e)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	response := httptest.NewRecorder()
	submitLines(response, lines, func(part []line) (answers []api.BatchLine) {
		for _, l := range part {
			if l.command != nil {
				l.problem = unknownOutcome(l.command.Identity())
			}
			answers = append(answers, api.BatchLine{Problem: l.problem})
		}
		return answers
	})
	answers := json.NewDecoder(response.Body)
	for i := range lines {
		want := http.StatusGatewayTimeout
		if i == batchPart {
			want = http.StatusServiceUnavailable // it was not sent
		}
		var got api.BatchLine
		if err := answers.Decode(&got); err != nil || got.Problem.Status != want {
			t.Errorf("line %d: %+v, %v; want the status %d", i+1, got.Problem, err, want)
		}
	}
}
