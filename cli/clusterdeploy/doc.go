// Package clusterdeploy deploys the jobs of a file to a cluster, for "dewar job run".
package clusterdeploy
