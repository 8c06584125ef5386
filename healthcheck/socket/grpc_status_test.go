package socket

import (
	"net/http"
	"strings"
	"testing"
)

// A gRPC server sends an immediate error in a trailers-only response, which net/http
// presents as headers.
func TestGRPCErrorMessage(t *testing.T) {
	status := http.Header{"Grpc-Status": {"14"}, "Grpc-Message": {"disk is 100%25 full"}}
	for name, resp := range map[string]*http.Response{"trailers": {Trailer: status}, "trailers only": {Header: status}} {
		if got := grpcResult(resp, nil, ProcessContext{}).Reason; !strings.HasSuffix(got, "UNAVAILABLE disk is 100% full") {
			t.Errorf("%s: got %q, want the code and the decoded message", name, got)
		}
	}
}
