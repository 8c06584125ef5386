// Package images has the end-to-end tests of images and private users: as root, for another
// user, on a simulated old kernel, and as an ordinary user. They all require root, because the
// ordinary user's subordinate IDs exist only in a mount namespace.
//
// The tests leave an empty /var/lib/dewar/ranges.
package images
