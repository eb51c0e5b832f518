package reference

import (
	"bytes"
	"os"
	"testing"
)

func TestDeprecatedDraw(t *testing.T) {
	document, err := os.ReadFile("../../deploy/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	if page, err := Draw(Source{OpenAPI: document}); err != nil || !bytes.Contains(page.HTML, []byte("/v1/markets")) {
		t.Errorf("a page of %d bytes, %v", len(page.HTML), err)
	}
}
