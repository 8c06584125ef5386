// Package image keeps images: what dewar-image has pulled and unpacked, for all tasks of the machine.
// Its input are layers, as tars, and descriptions of images; its output is a file tree for a run. It
// does not know registries or archives.
//
//	/var/lib/dewar/images          only root may enter: there are set-user-id programs in it
//	  names                        JSON: the id of the image that each name means
//	  images/<id>.json             Image; written when all of its layers are there, and never changed
//	  layers/<chain>/              a layer, as overlayfs wants it
//	  layers/<chain>.whole/        where there is no overlayfs: a layer with all that is below it
//	  layers/<chain>.part/         a layer that is being fetched and unpacked
//	  owned/<map>/<chain>/         where the kernel cannot map owners: a copy of a layer for one map of ids
//
// The name <chain> is a digest of the layer and of those below it, so images share the layers that
// they have in common from the bottom up. A layer is unpacked onto a view of those below it, because
// it may lead through their links, and have hard links to their files.
//
// # Locks
//
// All are flock(2), which end with their holder, so a death leaves none:
//
//	layers/                shared during a pull; exclusive to remove layers
//	layers/<chain>.part    held to unpack the layer; others wait, and find it there
//	owned/…/<chain>.part   the same for a copy
//	images/                held to change names
//	images/<id>.json       shared by each run of the image, and its supervisor; exclusive to remove it
package image
