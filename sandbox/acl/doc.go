// Package acl reads and writes POSIX access control lists; see acl(5).
package acl
