# A different root file system and user. Requires root and dewar-container.
#
#   dewar run --bind profile.image=/srv/images/busybox.tar examples/fields/image.yaml
name: image
user: nobody
isolation:
  rootfs: "{{profile.image}}"
storage:
  - {name: data, size: 10MB, path: /var/lib/app, user: nobody}
processes:
  - {name: look, argv: [/bin/sh, -c, "test ! -e /usr"]}
