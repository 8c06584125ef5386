// Package accept keeps an accept loop from spinning or ending while a process has no file
// descriptors. http.Server does that by itself.
package accept
