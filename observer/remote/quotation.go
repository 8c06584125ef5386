package remote

import (
	"context"
	"encoding/json"
	"net/http"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/why"
)

const quotationPath = "/v1/quotation"

// quotationQuery is the request to quotationPath.
type quotationQuery struct {
	Container taskdir.Container `json:"container"`
	Process   string            `json:"process,omitempty"`
}

// QuoteTask returns the result of why.QuoteTask on host for the latest container of an executor. Only ctx limits
// the duration.
func (c *Client) QuoteTask(ctx context.Context, host string, container taskdir.Container, process string) (v1.Quotation, error) {
	var quotation v1.Quotation
	err := c.post(ctx, host, quotationPath, quotationQuery{Container: container, Process: process}, decodeInto(&quotation))
	return quotation, err
}

// QuoteTask quotes the logs of a task. It returns as soon as ctx is done.
func (l Local) QuoteTask(ctx context.Context, host string, container taskdir.Container, process string) (v1.Quotation, error) {
	return readUntilDone(ctx, func() (v1.Quotation, error) {
		return quoteTask(l.workDir(host), quotationQuery{Container: container, Process: process})
	})
}

func quotationHandler(workDir string) http.Handler {
	return jsonHandler(func(_ context.Context, w http.ResponseWriter, q quotationQuery) error {
		quotation, err := quoteTask(workDir, q)
		if err == nil {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(quotation) // fails only if the client has disconnected
		}
		return err
	})
}

func quoteTask(workDir string, q quotationQuery) (v1.Quotation, error) {
	quotation := v1.Quotation{Lines: []v1.QuotedLine{}}
	v, err := readStartedTask(workDir, q.Container)
	if v == nil {
		return quotation, err
	}
	for _, l := range why.QuoteTask(v, q.Process) {
		quotation.Lines = append(quotation.Lines, v1.QuotedLine{Process: l.Process, Text: l.Text})
	}
	return quotation, nil
}
