// Package wording defines the messages that the scheduler stores in its replicated state, and
// translates them for display.
//
// Every node must store the same bytes for an event, so a stored message cannot be reworded once
// it is released. There are two kinds:
//
//   - A Text is stored as prose, in one of two released wordings (texts.go).
//   - A Code is stored as an identifier with arguments, so its wording can change at any time
//     (codes.go). Use a Code for every new message.
//
// Pass a stored message through Reword before showing it to a user.
package wording
