// Package images has the tests of whole programs that run images and private users: as root, for
// another user, as on an old kernel, and as an ordinary user. They need root, also for the last, whose
// subordinate ids exist only in a mount namespace.
package images
