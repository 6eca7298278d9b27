# Adds TLS and the chamber page to compose.yml. Put it beside that file on each host, and add to .env:
#
#   COMPOSE_FILE=compose.yml:compose.tls.yml
#
# It may also have:
#
#   PRIEST_TLS=./tls               the folder with tls.crt, tls.key and ca.crt of this host
#   PRIEST_ALLOW_PLAIN=true        while a running parliament changes to TLS, see docs/TLS.md
#   GOD_CHAMBER_TOKEN=…            whoever opens the page with #token=… may make priests absent
#
# Make each host's folder with `deploy/make-certificates.sh tls alpha a.example.org`, copy tls/alpha to that host as
# ./tls, and `chown -R 1000` it. The chamber page is at https://GOD_HOST:4700, for browsers that trust ca.crt.

x-tls: &tls
  PARLIAMENT_TLS_CERT: /tls/tls.crt
  PARLIAMENT_TLS_KEY: /tls/tls.key
  PARLIAMENT_TLS_CA: /tls/ca.crt
  PARLIAMENT_ALLOW_PLAIN: ${PRIEST_ALLOW_PLAIN:-}

# The folder is mounted, and not each file: a container would keep the old one when a file is replaced.
x-files: &files ["${PRIEST_TLS:-./tls}:/tls:ro"]

services:
  priest:
    environment:
      # The priest itself turns the address that it advertises into wss://, once plain connections are not allowed.
      <<: *tls
      PARLIAMENT_GOD: wss://${GOD_HOST}:4700,${GOD_OTHERS:-}
      PARLIAMENT_AT: wss://127.0.0.1:4701
      PARLIAMENT_ALLOW_ORIGIN: https://${GOD_HOST}:4700
    volumes: *files
  god:
    environment:
      <<: *tls
      PARLIAMENT_CHAMBER: https://${PRIEST_HOST}:4700
      PARLIAMENT_CHAMBER_TOKEN: ${GOD_CHAMBER_TOKEN:-}
    volumes: *files
