// Package nss looks up users and groups in the host's directories, such as LDAP, SSSD and winbind.
//
// A static program cannot load the modules of the name service switch, nsswitch.conf(5), so the
// package runs getent(1). That also lets it give up on a directory that hangs. Entries in
// /etc/passwd and /etc/group are read directly and take precedence, so that they are found
// during any outage, and without starting a process.
package nss
