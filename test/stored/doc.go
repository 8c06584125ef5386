// Package stored checks that what any release has stored on a host opens whole.
//
// testdata has one archive of /var/lib/dewar for each release. TestRecord has made it by running the
// programs of that release and then cutting the power, so the other tests build no release. They
// unpack it on a new host, and use it through the tree's programs.
//
// An archive is never changed. To add one for a new release, run this as root:
//
//	go test ./test/stored -run TestRecord -rewrite
package stored
