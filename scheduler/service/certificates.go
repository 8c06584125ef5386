package service

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

// expiryNotice is how long before the expiry of a certificate the cluster's status warns.
const expiryNotice = 30 * 24 * time.Hour

// certificateWarnings returns the warnings about the certificates of a node. status may be nil.
func certificateWarnings(node string, status *mtls.Status, now time.Time) []v1.Cause {
	if status == nil {
		return nil
	}
	var warnings []v1.Cause
	warn := func(message string) {
		warnings = append(warnings, v1.Cause{Code: v1.CauseCertificate, Message: node + ": " + message})
	}
	checkExpiry := func(subject string, expiry time.Time) {
		if expiry.IsZero() || expiry.Sub(now) >= expiryNotice {
			return
		}
		verb := "expires"
		if expiry.Before(now) {
			verb = "expired"
		}
		warn(fmt.Sprintf("%s %s at %s; replace its file", subject, verb, expiry.UTC().Format(time.RFC3339)))
	}
	if status.Problem != "" {
		warn(status.Problem)
	}
	if status.Expires.After(now) { // otherwise that is the Problem
		checkExpiry("the certificate", status.Expires)
	}
	checkExpiry("the CA certificate", status.CAExpires)
	return warnings
}
