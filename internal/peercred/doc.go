// Package peercred identifies the user at the other end of a Unix socket, and names users.
package peercred
