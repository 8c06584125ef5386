// Package rejecting provides an HTTP/2 server whose rejections net/http would repeat by itself.
package rejecting
