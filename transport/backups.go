package transport

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

const reportBackup = "report-backup"

func (srv *Server) backupRoute() {
	op := huma.Operation{
		OperationID: reportBackup, Method: http.MethodPost, Path: "/v1/backups", Tags: []string{"cluster"},
		Summary: "Report that a backup of the journal is complete",
		Description: "tallyvault backup save does so. The nodes only record the time, and raise the condition backup_old when it is too long ago. " +
			"They cannot check whether the copy still exists.",
	}
	huma.Register(srv.api, srv.declare(rights.Restricted, op), func(_ context.Context, in *struct{ Credentials }) (*struct{ Body api.LastBackup }, error) {
		_, err := srv.fullReader(op.OperationID, &in.Credentials)
		if err == nil {
			err = srv.config.Node.RecordBackup()
		}
		if err != nil {
			return nil, srv.httpError(err)
		}
		srv.config.Logger.Info("a backup of the journal was reported")
		return &struct{ Body api.LastBackup }{api.LastBackup{At: srv.config.Node.Status().BackupAt}}, nil
	})
}
