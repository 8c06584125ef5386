// Package aurora turns command lines of aurora and thermos into those of dewar.
//
//	aurora update start eu1/www/prod/web web.aurora -m release
//	dewar job update --reason release web.aurora eu1/www/prod/web      with the scheduler of eu1
//
// A table has each verb with its arguments and options (aurora.go, thermos.go). An option that
// only says how Aurora's client works is left out; one whose meaning would be lost is refused
// by name. What no command of dewar equals is a verb of "former", which dewar has only under
// these names. The address of a cluster is in Aurora's clusters.json (clusters.go). What
// scripts read is printed in Aurora's form (output.go).
package aurora
