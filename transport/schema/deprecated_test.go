package schema

import (
	"bytes"
	"encoding/json"
	"testing"
)

func TestDeprecatedAlone(t *testing.T) {
	text, err := Alone("Name", map[string]json.RawMessage{"Name": []byte(`{"type":"string"}`)})
	if err != nil || !bytes.Contains(text, []byte(ID("Name"))) {
		t.Errorf("%s, %v", text, err)
	}
}
