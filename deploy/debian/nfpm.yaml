# The Debian package. "build" beside this file sets the variables and prepares the files in ${STAGE}.
name: tallyvault
arch: ${ARCH}
version: ${DEB_VERSION}
version_schema: none
section: net
maintainer: The Tallyvault authors <https://github.com/tallyvault/tallyvault>
homepage: https://github.com/tallyvault/tallyvault
license: Apache-2.0
description: |-
  oracle and treasury run by a committee
  Nodes of several organisations check signed meter readings, keep one ledger,
  and cosign a receipt for each payment. One binary is the node, the tools of
  all participants, and the offline verifier.
  The manual begins at /usr/share/doc/tallyvault/README.md.
depends:
  - curl # notify/ntfy.sh and notify/webhook.sh
  - passwd # useradd in postinst
  - procps # kill in "systemctl reload tallyvault"
recommends:
  - ca-certificates # for curl
  - systemd (>= 250)
suggests:
  - bsd-mailx | mailx # notify/mail.sh; a recommendation would install a mail server
  - jq # examples in the manual and at /reference
deb:
  compression: gzip
scripts:
  postinstall: deploy/debian/postinst
  preremove: deploy/debian/prerm
  postremove: deploy/debian/postrm
contents:
  - src: ${DIST}/tallyvault-linux-${ARCH}
    dst: /usr/bin/tallyvault
    expand: true
    file_info: {mode: 0755}
  - src: ${STAGE}/units
    dst: /usr/lib/systemd/system
    expand: true
    file_info: {mode: 0644}
  - src: ${STAGE}/tallyvault.1.gz
    dst: /usr/share/man/man1/tallyvault.1.gz
    expand: true
    file_info: {mode: 0644}
  - src: ${STAGE}/bash
    dst: /usr/share/bash-completion/completions/tallyvault
    expand: true
    file_info: {mode: 0644}
  - src: ${STAGE}/zsh
    dst: /usr/share/zsh/vendor-completions/_tallyvault
    expand: true
    file_info: {mode: 0644}
  - src: ${STAGE}/fish
    dst: /usr/share/fish/vendor_completions.d/tallyvault.fish
    expand: true
    file_info: {mode: 0644}
  - src: deploy/debian/needrestart.conf
    dst: /etc/needrestart/conf.d/tallyvault.conf
    type: config|noreplace
    file_info: {mode: 0644}
  - src: deploy/notify/*.sh
    dst: /usr/share/tallyvault/notify
    file_info: {mode: 0755}
  - src: ${STAGE}/manual
    dst: /usr/share/doc/tallyvault
    type: tree
    expand: true
  - src: deploy/debian/lintian-overrides
    dst: /usr/share/lintian/overrides/tallyvault
    file_info: {mode: 0644}
  - src: ${STAGE}/changelog.gz
    dst: /usr/share/doc/tallyvault/changelog.gz
    expand: true
    file_info: {mode: 0644}
  - src: deploy/debian/copyright
    dst: /usr/share/doc/tallyvault/copyright
    file_info: {mode: 0644}
  - src: deploy/inventory.cdx.json
    dst: /usr/share/doc/tallyvault/inventory.cdx.json
    file_info: {mode: 0644}
