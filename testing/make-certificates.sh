#!/bin/sh
# For tests of certificates from elsewhere: makes one for a priest or god, and at the first call an authority.
#
#   testing/make-certificates.sh FOLDER NAME [HOST…]
#   testing/make-certificates.sh tls alpha a.example.org 10.0.0.1
#
# FOLDER/ca.crt   the authority, for all clients and browsers
# FOLDER/ca.key   its key, which belongs on no machine of the parliament
# FOLDER/NAME/    tls.crt, tls.key and ca.crt, for that priest or god
#
# The certificate is for each HOST and for the machine itself (localhost), and lasts a year, or DAYS. Another call
# with the same NAME renews it and keeps its key; delete the key first to get a new one.
set -eu

refuse() {
  printf '%s\n' "$1" >&2
  exit 2
}

# OpenSSL also writes to stderr when all is well.
quietly() {
  said=$(openssl "$@" 2>&1) || refuse "openssl $1 has failed: $said"
}

[ $# -ge 2 ] || refuse "Write a folder, a name and the hosts at which it is reached: $0 tls alpha a.example.org"
command -v openssl >/dev/null || refuse 'openssl is not installed: install it, and try again.'
folder=$1 name=$2 days=${DAYS:-365}
shift 2
case $folder in '' | -*) refuse "\"$folder\" is not a folder: write one such as ./tls." ;; esac
case $name in '' | *[!a-z0-9-]*) refuse "\"$name\" is not a name: write small letters, digits and dashes." ;; esac
case $days in *[!0-9]* | 0*) refuse "DAYS is \"$days\": write a whole number from 1." ;; esac

names=DNS:localhost,IP:127.0.0.1,IP:::1
for host; do
  case $host in
    '' | *[!A-Za-z0-9.:_*-]* | ?*\** | *.*:*) refuse "\"$host\" is not a host: write it without scheme and port." ;;
    *:*:*) names=$names,IP:$host ;;
    *:*) refuse "\"$host\" is not a host: write it without a port." ;;
    \*.*.*) names=$names,DNS:$host ;;
    \**) refuse "Clients refuse \"$host\": write at least two names behind the *, as in *.example.org." ;;
    *[!0-9.]*) names=$names,DNS:$host ;;
    *) names=$names,IP:$host ;;
  esac
done

mkdir -p "$folder/$name"
cd "$folder"
work=$(mktemp -d .work.XXXXXX)
trap 'rm -rf "$work"' EXIT
cat >"$work/config" <<END
[req]
distinguished_name = empty
[empty]
[authority]
basicConstraints = critical, CA:TRUE
keyUsage = critical, keyCertSign, cRLSign
subjectKeyIdentifier = hash
[server]
basicConstraints = critical, CA:FALSE
keyUsage = critical, digitalSignature
extendedKeyUsage = serverAuth
authorityKeyIdentifier = keyid
subjectAltName = $names
END

# Each file gets its name when it is complete, since a running priest may read it at any moment.
make_key() {
  [ ! -e "$1" ] || return 0
  (umask 077 && quietly ecparam -name prime256v1 -genkey -noout -out "$work/key")
  mv "$work/key" "$1"
}

if [ ! -e ca.crt ]; then
  make_key ca.key
  # The number tells an authority from the one that replaces it.
  quietly req -x509 -new -sha256 -key ca.key -subj "/CN=Parliament authority $(openssl rand -hex 4)" -days 3650 \
    -config "$work/config" -extensions authority -out "$work/ca.crt"
  mv "$work/ca.crt" ca.crt
fi
[ -r ca.key ] || refuse "$folder/ca.key cannot be read: put the key of $folder/ca.crt there, or name another folder."

make_key "$name/tls.key"
quietly req -new -sha256 -key "$name/tls.key" -subj "/CN=$name" -config "$work/config" -out "$work/request"
quietly x509 -req -sha256 -in "$work/request" -CA ca.crt -CAkey ca.key -set_serial "0x$(openssl rand -hex 16)" \
  -days "$days" -extfile "$work/config" -extensions server -out "$work/tls.crt"
if [ ! -e "$name/ca.crt" ]; then
  cp ca.crt "$work/ca.crt"
  mv "$work/ca.crt" "$name/ca.crt"
fi
mv "$work/tls.crt" "$name/tls.crt"
printf '%s\n' "$folder/$name has a certificate for $names, which lasts $days days."
