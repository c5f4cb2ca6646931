# shellcheck shell=bash
# `source scripts/no-proxy.sh` keeps a script's requests to its own nodes away from your HTTP proxy.
export no_proxy=127.0.0.0/8,127.0.0.1,127.0.0.2,localhost,::1,${no_proxy:-${NO_PROXY:-}}
export NO_PROXY=$no_proxy
