# Code from artifacts, and configuration from files.
#
#   dewar run examples/fields/files.yaml --bind profile.repo=https://repo.example --bind profile.sha256=DIGEST
name: files
artifacts:
  - {url: "{{profile.repo}}/shop-1.4.tar.gz", dest: app}
  - url: "{{profile.repo}}/tools/migrate"
    sha256: "{{profile.sha256}}"
    dest: bin/
    mode: 0755
  - {url: "{{profile.repo}}/download?id=17", dest: static, unpack: true}
  - {source: ../shop, dest: shop}
files:
  - {path: conf/shop.conf, content: "shard {{task.instance}}\n"}
  - {path: conf/mail.tmpl, content: "Hello, {{ .Name }}\n", template: false}
  - {path: conf/shop.env, source: local-files.env, mode: 0600}
processes:
  - {name: code, cmdline: bin/migrate && test -s app/index.html && test -s static/index.html && test -s shop/shop.yaml}
  - {name: configuration, cmdline: grep -x "shard 0" conf/shop.conf && grep .Name conf/mail.tmpl && grep GREETING conf/shop.env}
