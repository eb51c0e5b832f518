package explorer

import (
	"bytes"
	"context"
	"fmt"
	"html/template"
	"net/http"

	"github.com/tallyvault/tallyvault/transport/api"
)

// PaymentFile returns the page of a payment as one file without scripts, for people who decide on it and do
// not use this program, such as board members. Its links lead to the node at c.Prefix. The file proves
// nothing by itself; the proofs do.
func PaymentFile(ctx context.Context, c Config, id string) ([]byte, error) {
	c.File = true
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "/payments/"+id, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("naming the page: %w", err)
	}
	r.SetPathValue("id", id)
	v := (&Pages{config: c}).visit(r)
	view := paymentPage(v)
	if v.err != nil {
		return nil, v.err
	}
	page, err := template.ParseFS(files, "pages/file.html", "pages/parts/*.html", "pages/payment.html")
	if err != nil {
		return nil, fmt.Errorf("reading the template: %w", err)
	}
	var out bytes.Buffer
	err = page.ExecuteTemplate(&out, "file", map[string]any{
		"Page": view, "Style": template.CSS(style), "Policy": "default-src 'none'; style-src " + sourceHash(style), //nolint:gosec // our own file
	})
	if err != nil {
		return nil, fmt.Errorf("writing the page: %w", err)
	}
	return out.Bytes(), nil
}

// treasuryFile sends the file behind the treasury's page: everything on it, for other programs.
func (p *Pages) treasuryFile(w http.ResponseWriter, r *http.Request) {
	v := p.visit(r)
	file, err := p.config.Read(r.Context(), string(api.GetTreasuryExport), stale())
	if err != nil {
		v.fail(fmt.Errorf("reading the treasury's export: %w", err))
	}
	p.send(w, v, "application/json", file)
}
