// Package image stores the images that dewar-image has pulled and unpacked, shared by all tasks
// on the host. It takes layer tarballs and image metadata, and provides a root file system for
// a run. It knows nothing about registries or archive formats.
//
//	/var/lib/dewar/images          accessible only to root, because it contains setuid programs
//	  names                        JSON map from image name to ID
//	  images/<id>.json             the Image; written after all of its layers, then immutable
//	  layers/<chain>/              a layer in overlayfs format
//	  layers/<chain>.whole/        without overlayfs: a layer flattened with all lower layers
//	  layers/<chain>.part/         a layer that is being downloaded and unpacked
//	  owned/<map>/<chain>/         without ID-mapped mounts: a copy of a layer for one ID map
//	  artifacts/<role>@<uid>/<sha256>   a downloaded artifact, or a prefix of it
//
// <chain> is a digest of the layer and all layers below it, so images share their common base
// layers. A layer is unpacked onto a view of the lower layers, because it may traverse their
// symlinks and hard link to their files.
//
// # Locks
//
// All locks use flock(2), so they are released if the holder dies:
//
//	layers/                shared during a pull; exclusive to remove layers
//	layers/<chain>.part    held while unpacking the layer; others wait and reuse the result
//	owned/…/<chain>.part   likewise for a copy
//	artifacts/…/<sha256>   held while downloading, verifying or removing the artifact
//	images/                held while changing names
//	images/<id>.json       shared by each run of the image and its supervisor; exclusive to remove it
//
// # Design notes
//
//   - A layer that two images use on different bases is stored twice.
//   - The overlay onto which a layer is unpacked is mounted in a namespace that only an open file
//     keeps alive, so a kill leaves no mount.
//   - Each process has its own writable layer, because an upper directory cannot be mounted
//     twice.
//   - The artifact cache holds downloads, not unpacked trees, and is verified at each use. No
//     task can corrupt another's code, and the cache needs no fsync.
package image
