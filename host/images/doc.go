// Package images pulls images and fetches artifacts for the tasks on this host. It runs dewar-image,
// which keeps the registry client out of dewar.
package images
