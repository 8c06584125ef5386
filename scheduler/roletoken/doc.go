// Package roletoken defines the token file entry of a token that is limited to job roles:
//
//	ci deploy sha256:HEX # dewar:roles=www,api
//
// A scheduler that predates such tokens rejects a file with a fourth word, so the roles are in a
// comment. That scheduler reads the line as an unlimited token, and must therefore never find a
// token that matches HEX. Hashing the roles with the token is not enough, because the holder could
// present the hashed text as a token. So HEX is a SHA-512/256 digest, which has no known
// SHA-256 preimage. For the same reason, editing or removing the comment disables the token.
package roletoken
