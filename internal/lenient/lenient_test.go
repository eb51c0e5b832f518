package lenient

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/strict"
)

type payment struct {
	State string  `json:"state" enum:"sent,paid"`
	Salt  [2]byte `json:"salt"`
	Legs  []struct {
		Amount uint64 `json:"amount"`
	} `json:"legs,optional"`
}

var cases = map[string]string{
	`{"state":"paid","salt":"0102"}`:                                     `{paid [1 2] []} []`,
	`{"state":"pa\u0069d"}`:                                              `{paid [0 0] []} []`,
	`{"tax":{"a":[null]},"state":"lost","State":1}`:                      `{lost [0 0] []} [{tax {"a":[null]}} {state "lost"} {State 1}]`,
	`{"state":"paid","legs":[{"amount":"1"},{"memo":"x","amount":"2"}]}`: `{paid [0 0] [{1} {2}]} [{legs.1.memo "x"}]`,
	`{"state":"paid","state":"sent"}`:                                    "duplicate",
	`{"state":"paid","st\u0061te":"sent"}`:                               "duplicate",
	`{"state":"paid","tax":1,"tax":2}`:                                   "duplicate",
	`{"tax":1}`:                                                          `member "state" is missing`,
	`{"state":null}`:                                                     "state: want a string",
	`{"state":"paid","tax":1,"legs":[{"amount":1}]}`:                     "legs: 0: amount: want a string",
	`{"state":"paid","legs":{}}`:                                         "want a list",
	`{"state":"paid","salt":"01"}`:                                       "salt: hex of 1 bytes",
	`{"state":"paid","tax":"` + "\xff" + `"}`:                            "not valid JSON",
	`{"state":"paid","legs":[`:                                           "not valid JSON",
	`{"state":"paid"}{}`:                                                 "data after",
	`[]`:                                                                 "want an object",
	``:                                                                   "not valid JSON",
}

func TestDecode(t *testing.T) {
	for text, want := range cases {
		var p payment
		unknown, err := New(p, "salt").Decode([]byte(text), &p)
		if err == nil && fmt.Sprint(p, unknown) != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v %v, %v; want %s", text, p, unknown, err, want)
		}
	}
}

// The reader accepts all that the strict decoder does, with the same value, and the rest only with a report.
func FuzzDecode(f *testing.F) {
	for text := range cases {
		f.Add([]byte(text))
	}
	reader := New(payment{})
	f.Fuzz(func(t *testing.T, data []byte) {
		var got, want payment
		unknown, err := reader.Decode(data, &got)
		if strict.Decode(data, &want) == nil {
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		} else if err == nil && len(unknown) == 0 {
			t.Error("accepted without a report")
		}
	})
}
