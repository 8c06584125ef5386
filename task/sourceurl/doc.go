// Package sourceurl converts between the path of a local artifact and the URL that stands for it
// in a task.
//
// "dewar run" copies a local artifact into the artifact cache, and stores it in the task like a
// cached download, so that programs which know only downloads can still run the task. Its URL is
// a label for messages. It is never requested, and its path is never opened, because anyone who
// submits a task can write such a URL.
package sourceurl
