// The guards add this file to the package transport, of a release or of this checkout. It prints the
// OpenAPI document with the hidden routes.
package transport

import (
	"log/slog"
	"os"

	"github.com/danielgtaylor/huma/v2"
	"github.com/prometheus/client_golang/prometheus"
)

// revealing documents all operations.
type revealing struct{ huma.API }

func (r revealing) DocumentOperation(op *huma.Operation) {
	shown := *op
	if shown.Hidden {
		shown.OperationID += " at " + op.Path // an alias may have the id of its successor
	}
	r.OpenAPI().AddOperation(&shown)
}

func PrintRoutes() error {
	document, err := newServer(Config{
		Limits: Limits{}.withDefaults(), Logger: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry(),
	}).Document()
	if err == nil {
		_, err = os.Stdout.Write(document)
	}
	return err
}
