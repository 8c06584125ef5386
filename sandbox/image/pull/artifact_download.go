//go:build linux

package pull

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/retryafter"
	"github.com/dewarhq/dewar/sandbox/unpack"
)

// artifactDownload is an artifact and the file that holds a prefix of it.
type artifactDownload struct {
	url      string
	digest   string // in lowercase hexadecimal; empty if unknown
	limit    int64  // maximum size; 0: no limit
	file     *os.File
	progress *progress
	furthest int64 // the longest prefix that an attempt has reached
	unframed bool  // only the end of the connection marked the end of the last response
	served   bool  // the server has responded with the file, or a part of it
}

// checksumError means that a download does not have the expected digest.
type checksumError struct{ want, got string }

func (e checksumError) Error() string {
	return fmt.Sprintf("checksum mismatch: sha256 is %s, but the task specifies %s", e.got, e.want)
}

// size returns the length of the prefix.
func (d *artifactDownload) size() int64 {
	info, err := d.file.Stat()
	if err != nil {
		return 0
	}
	return info.Size()
}

// fileDigest returns the sha256 of a file in hexadecimal.
func fileDigest(f *os.File) (string, error) {
	h := sha256.New()
	_, err := io.Copy(h, io.NewSectionReader(f, 0, math.MaxInt64))
	return hex.EncodeToString(h.Sum(nil)), err
}

func (d *artifactDownload) verify() error {
	got, err := fileDigest(d.file)
	if err != nil {
		return err
	}
	if got != d.digest {
		return checksumError{d.digest, got}
	}
	return nil
}

// attempt completes and verifies the download. It resumes only if there is a digest, because
// nothing else would reveal that the parts belong to different files.
func (d *artifactDownload) attempt(ctx context.Context, e *endpoint) error {
	if d.digest == "" {
		_, err := d.fetchFrom(ctx, e, 0)
		return err
	}
	furthest := d.furthest
	resumed, err := d.fetchFrom(ctx, e, d.size())
	if err == nil {
		err = d.verify()
	}
	if resumed && (errors.As(err, new(checksumError)) || errors.Is(err, unpack.ErrTooLarge)) { // the prefix may have been corrupt
		if _, err = d.fetchFrom(ctx, e, 0); err == nil {
			err = d.verify()
		}
	}
	// An unframed response may have been cut off, unless it ended at the same byte before.
	if errors.As(err, new(checksumError)) && d.unframed && d.size() != furthest {
		return interruptedError{fmt.Errorf("the response may be incomplete after %d bytes: %w", d.size(), err), d.size() > furthest}
	}
	return err
}

// fetchFrom writes the artifact to the file from offset on, or from its start if the server does
// not support that. It reports whether the prefix was kept.
func (d *artifactDownload) fetchFrom(ctx context.Context, e *endpoint, offset int64) (resumed bool, err error) {
	response, err := d.request(ctx, e, offset)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	switch status := response.StatusCode; {
	case status == http.StatusOK:
		offset = 0
	case offset > 0 && status == http.StatusPartialContent && strings.HasPrefix(response.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)):
	case offset > 0 && (status == http.StatusPartialContent || status == http.StatusRequestedRangeNotSatisfiable):
		response.Body.Close()
		return d.fetchFrom(ctx, e, 0)
	default:
		err := fmt.Errorf("the server responded with %d %s", status, http.StatusText(status))
		return false, &statusError{err, status, retryafter.Parse(response.Header, time.Now(), 0)}
	}
	return offset > 0, d.copyBody(response, offset)
}

// copyBody replaces the file's content from offset on with the body of a response.
func (d *artifactDownload) copyBody(response *http.Response, offset int64) error {
	d.served = true
	body := io.Reader(response.Body)
	if d.limit > 0 {
		if response.ContentLength > d.limit-offset {
			return unpack.ErrTooLarge
		}
		body = io.LimitReader(body, d.limit-offset+1)
	}
	if err := d.file.Truncate(offset); err != nil {
		return err
	}
	if _, err := d.file.Seek(offset, io.SeekStart); err != nil {
		return err
	}
	d.unframed = response.ProtoMajor == 1 && response.ContentLength < 0 && len(response.TransferEncoding) == 0
	d.progress.startDownload(offset, response.ContentLength)
	n, err := io.Copy(io.MultiWriter(d.file, d.progress), body)
	progressed := offset+n > d.furthest
	d.furthest = max(d.furthest, offset+n)
	switch {
	case d.limit > 0 && offset+n > d.limit:
		return unpack.ErrTooLarge
	case err == nil || errors.As(err, new(*fs.PathError)):
		return err
	}
	return interruptedError{fmt.Errorf("interrupted after %d bytes: %w", offset+n, withoutQuotes(err)), progressed}
}

func (d *artifactDownload) request(ctx context.Context, e *endpoint, offset int64) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.url, nil)
	if err != nil {
		return nil, errors.New("invalid URL")
	}
	escapeSpaces(request.URL)
	// Some servers label a .tar.gz with Content-Encoding: gzip. The digest covers the
	// compressed file, and this header keeps the client from decompressing it.
	request.Header.Set("Accept-Encoding", "identity")
	if offset > 0 {
		request.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	response, err := (&http.Client{Transport: e.transport, CheckRedirect: d.checkRedirect}).Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, describeRequestError(failed, e.host)
	}
	e.responded.Store(true)
	return response, err
}

// checkRedirect also rejects a redirect from HTTPS to HTTP, unless a digest protects the content.
// The credentials in the artifact's URL go to its origin, and to no other.
func (d *artifactDownload) checkRedirect(r *http.Request, via []*http.Request) error {
	if d.digest == "" && via[0].URL.Scheme == "https" && r.URL.Scheme != "https" {
		return errors.New("the server redirects from HTTPS to HTTP, which requires sha256")
	}
	if r.URL.User == nil && originOf(r.URL) == originOf(via[0].URL) {
		r.URL.User = via[0].URL.User
	}
	escapeSpaces(r.URL)
	return checkRedirect(r, via)
}

// escapeSpaces escapes the spaces in a query, which net/http would send as they are.
func escapeSpaces(u *url.URL) { u.RawQuery = strings.ReplaceAll(u.RawQuery, " ", "%20") }

// describeRequestError reduces the URL in an error to its host, because the rest may be secret.
func describeRequestError(err *url.Error, host string) error {
	if u, parseErr := url.Parse(err.URL); parseErr == nil && u.Host != "" {
		err.URL = u.Host
	} else {
		err.URL = host
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return fmt.Errorf("%w; to trust a private CA, add \"ca-file: %s=FILE\" to %s", err, host, settingsPath())
	}
	if errors.As(err, new(blockedAddressError)) {
		return err
	}
	return rewordedError{fmt.Sprintf("%s %q: %v", err.Op, err.URL, withoutQuotes(err.Err)), err}
}

// withoutQuotes removes the parts of a response that an error of net/http quotes. They can repeat
// the request, including a signature.
func withoutQuotes(err error) error {
	message, _, _ := strings.Cut(err.Error(), ` "`)
	return rewordedError{strings.TrimSuffix(message, ":"), err}
}

// rewordedError is an error with another message.
type rewordedError struct {
	message string
	cause   error
}

func (e rewordedError) Error() string { return e.message }
func (e rewordedError) Unwrap() error { return e.cause }
