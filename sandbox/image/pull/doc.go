// Package pull implements dewar-image, which pulls images into this host's store (package
// sandbox/image) and downloads artifacts.
// It is a separate binary, and no other may link this package, so that the
// registry library is loaded only during a pull. It is started by dewar and by executors.
//
//	dewar-image pull NAME
//	dewar-image use NAME      pulls the image if it is missing and prints task.Image as JSON;
//	                          after a transient failure it prints {"transient":true}
//	dewar-image digest NAME   prints the registry's digest for NAME; does not use the store
//	dewar-image volumes NAME  prints the VOLUMEs that the image declares, as JSON; does not use the store
//	dewar-image artifacts DIR puts the artifacts of the task.Launch on stdin into the sandbox in
//	                          DIR; reports transient failures like use
//	dewar-image fetch MODE    the worker that artifacts starts; MODE is cached or uncached
//	dewar-image copy PATH     copies a local artifact into the cache and prints its digest; stdin
//	                          has an image.CopyRequest
//	dewar-image --version
//
// NAME is a Docker-style image reference, or the absolute path of an archive (docker save, or
// an OCI layout in a tar) or of a directory that holds an OCI layout or a root file system.
// Credentials come from Docker's config.json in $DOCKER_CONFIG or ~/.docker, including its
// credential helpers. Mirrors, CA certificates and allowed private addresses come from
// $DEWAR_REGISTRIES or /etc/dewar/registries.yaml.
//
// A request to a registry passes through these layers:
//
//	failover           tries the mirrors and the registry, and retries transient failures
//	endpoint           one server and its scheme; follows redirects
//	authTransport      tokens and credentials, for each origin
//	guardedTransport   restricts the addresses of token servers and redirects
//
// For artifacts, the parent only prepares directories and moves the result. The worker inherits
// the staging directory and the role's cache, becomes the task's user, and then downloads,
// verifies and unpacks. It uses failover and guardedTransport too.
//
// Progress and errors go to stderr. A pull can be interrupted at any time, even by SIGKILL: the
// next pull reuses complete layers and resumes partial ones.
//
// The exit status is 0 on success, 100 for a usage error, and 111 for any other failure.
//
// The registry client of go-containerregistry is not used: it cannot resume downloads, ignores
// Retry-After, and has a fixed ban on private token servers and redirects.
package pull
