// Package certs creates CAs and certificates for tests, with any lifetime and usages.
package certs
