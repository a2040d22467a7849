#!/bin/sh
# Installs what the long tests need besides Go and make: a C compiler for the race
# detector, redis-server, to compare every reply with, redis-cli and redis-benchmark
# as real clients, a browser for pages, strace to see flushes, bash and curl for the commands of the manual,
# and what makes and breaks networks for tests/netns, where that can run. With the
# argument "libraries", also the client libraries of other languages that
# tests/clients and tests/queues try, and what boots and watches the hosts of the manual.
set -u
have() { command -v "$1" >/dev/null 2>&1; }

# The packages to install, by their names on Debian, Fedora, Alpine and in Homebrew.
debian= fedora= alpine= homebrew=
lack() { debian="$debian $1" fedora="$fedora ${2:-}" alpine="$alpine ${3:-}" homebrew="$homebrew ${4:-}"; }

linux_root() { [ "$(uname)" = Linux ] && [ "$(id -u)" = 0 ]; }

# The tests compare replies with those of one version of Redis.
need_redis_7_0() {
  found=$(redis-server --version 2>/dev/null) || found=none
  case $found in *" v=7.0."*) return ;; esac
  cat <<END
The gate and the long tests need redis-server 7.0; found: $found
Debian 12 and Ubuntu 24.04 have that version. Elsewhere, get it from conda-forge and put it first on PATH:
  micromamba create -y -p ~/redis-7.0 -c conda-forge redis-server=7.0
  export PATH=~/redis-7.0/bin:\$PATH
'make test' needs no Redis.
END
  exit 1
}
if have redis-server || ! have apt-get; then need_redis_7_0; fi

if [ "$(uname)" = Linux ]; then
  have pkill || lack procps procps-ng procps
  have strace || lack strace strace strace
  have less || lack less less less
  have setsid || lack util-linux util-linux util-linux-misc
  cc=$(go env CC 2>/dev/null)
  # A compiler without the C library's headers builds nothing.
  echo '#include <stdlib.h>' | ${cc:-gcc} -E - >/dev/null 2>&1 || lack "gcc libc6-dev" "gcc glibc-devel" "gcc musl-dev" gcc
  # Where Go and curl look for them. Without any, Go downloads no modules.
  certificates=${SSL_CERT_FILE:-}${SSL_CERT_DIR:-}
  for file in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem /etc/ssl/ca-bundle.pem /etc/ssl/cert.pem; do
    [ -e "$file" ] && certificates=$file
  done
  [ -n "$certificates" ] || lack ca-certificates ca-certificates ca-certificates ca-certificates
fi
have bash || lack bash bash bash bash
have curl || lack curl curl curl curl
{ have redis-server && have redis-cli && have redis-benchmark; } || lack "redis-server redis-tools"
have chromium || have chromium-browser || have google-chrome || lack chromium chromium chromium chromium
if linux_root; then
  { have ip && have tc; } || lack iproute2 "iproute iproute-tc" iproute2 iproute2
  have nft || lack nftables nftables nftables nftables
fi
# Elsewhere they come from many sources; the test names what it misses.
if [ "${1:-}" = libraries ] && have apt-get; then
  { have node && have npm; } || lack "nodejs npm"
  python3 -c 'import redis' 2>/dev/null || /usr/bin/python3 -c 'import redis' 2>/dev/null || lack python3-redis
  php -r 'exit(class_exists("RedisCluster") ? 0 : 1);' 2>/dev/null || lack "php-cli php-redis"
  ruby -e "require 'redis'" 2>/dev/null || lack "ruby ruby-redis"
  ruby -e "require 'sidekiq'" 2>/dev/null || lack ruby-sidekiq
  have firefox || lack firefox-esr # tests/page also opens the page in these two engines
  { have WebKitWebDriver && have xvfb-run && have xauth; } || lack "webkit2gtk-driver xvfb xauth"
  have rpm || lack rpm # tests/packages compares versions with it
  if linux_root; then # for the hosts of the manual
    have systemd-nspawn || lack systemd-container
    have prometheus || lack prometheus
  fi
  echo '#include <hiredis/hiredis.h>' | ${cc:-gcc} -E - >/dev/null 2>&1 || lack libhiredis-dev
fi

if [ -n "$debian" ] && have apt-get && [ "$(id -u)" = 0 ]; then
  echo "installing$debian for the tests"
  log=$(mktemp)
  # Debian starts a service it installs; these tests start their own.
  if { apt-get update && RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $debian; } >"$log" 2>&1; then
    debian=
  else
    tail -n 5 "$log"
  fi
  rm -f "$log"
fi
if [ -n "$debian" ]; then
  echo "The tests need these packages, which are not installed:$debian"
  if have apt-get; then
    echo "To install them: sudo apt-get install$debian"
  elif have dnf; then
    echo "To install them: sudo dnf install$fedora"
  elif have apk; then
    echo "To install them: sudo apk add$alpine"
  elif have brew; then
    echo "To install them: brew install$homebrew"
  else
    echo "These are their names on Debian and Ubuntu."
  fi
  exit 1
fi
need_redis_7_0

# The same as tests/netns asks for.
if ! linux_root; then
  echo "NOT TRIED here: tests/netns, a cluster on hosts of its own. Only root on Linux may make network namespaces."
elif ! why=$(unshare --net --mount nft 'add table ip try; add chain ip try in { type filter hook input priority 0; }; add rule ip try in numgen random mod 2 < 1 drop' 2>&1); then
  echo "NOT TRIED here: tests/netns, a cluster on hosts of its own. This machine makes no network namespaces that filter packets: $why" | head -n 1
fi
