package api

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/dewarhq/dewar/task"
)

// Visitor is the user of a browser, or of a client of Aurora's. The token is the password of HTTP
// Basic, which /v1 does not accept: a browser adds it to requests by itself.
type Visitor struct {
	Name     string
	Role     Role
	SignedIn bool // with a token that is known
	Open     bool // there are no tokens, so the name is what the user says

	api *api
}

// visit passes a request to the pages.
func (a *api) visit(w http.ResponseWriter, r *http.Request) {
	name, token, _ := r.BasicAuth()
	v := &Visitor{Name: printable(name), Role: Admin, Open: true, api: a}
	if a.tokens != nil {
		who, known, err := a.tokens.whose(token)
		if err != nil {
			a.refuse(w, a.badTokens(err))
			return
		}
		v = &Visitor{Name: who.name, Role: who.role, SignedIn: known, api: a}
	}
	a.Pages(w, r, v)
}

// NotFound answers as the API does for a path that it does not have.
func (v *Visitor) NotFound(w http.ResponseWriter, r *http.Request) { v.api.notFound(w, r) }

// Get asks a route of the API with the visitor's rights. T is the type of the route's answer.
func Get[T any](ctx context.Context, v *Visitor, path string) (out T, err error) {
	got, err := v.do(ctx, "GET", path, "", nil)
	if err != nil {
		return out, err
	}
	return got.(T), nil
}

// Post changes something by a route of the API, with the visitor's rights and name. key is the
// Idempotency-Key.
func (v *Visitor) Post(ctx context.Context, path, key string, in any) error {
	body, err := json.Marshal(in)
	if err == nil {
		_, err = v.do(ctx, "POST", path, key, bytes.NewReader(body))
	}
	return err
}

// HideSecrets replaces the values in jobs that the visitor may not see.
func (v *Visitor) HideSecrets(jobs ...*task.Job) { v.newCall().hideSecrets(jobs...) }

func (v *Visitor) do(ctx context.Context, method, path, key string, body io.Reader) (any, error) {
	r, err := http.NewRequestWithContext(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Idempotency-Key", key)
	in := v.newCall()
	in.err = refusal(http.StatusNotFound, "", "there is nothing at %.100q", path)
	v.api.paths.ServeHTTP(in, r)
	return in.out, in.err
}

// innerCall is a call from within this program. Its answer stays a value.
type innerCall struct {
	call
	out any
	err error
}

func (v *Visitor) newCall() *innerCall {
	in := &innerCall{call: call{api: v.api, who: someone{v.Name, v.Role}}}
	if in.w = in; v.Open {
		in.who.name = printable(v.Name)
	}
	return in
}

func (in *innerCall) serve(req *http.Request, r *route) {
	switch in.Request = req; {
	case in.who.role < r.may:
		in.err = in.who.mayNot(r)
	case r.leads && in.Store.Age() > 0:
		in.err = in.redirect(in.Store.Leader())
	default:
		in.out, in.err = r.serve(&in.call)
	}
}

func (*innerCall) Header() http.Header         { return http.Header{} }
func (*innerCall) Write(b []byte) (int, error) { return len(b), nil }
func (*innerCall) WriteHeader(int)             {}
