#!/bin/sh
# The command "mosquitto" of the image that takes Mosquitto's place. It runs "godwit serve".
# Under a very low limit, Node takes minutes to reach its own warning.
limit=$(cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2> /dev/null)
if [ "$limit" -lt 83886080 ] 2> /dev/null; then
  echo "mosquitto: warning: the memory limit is $((limit / 1048576)) MiB, but the broker needs at least 80 MiB;" \
    'raise the limit, or the system may stall or kill the broker' >&2
fi
# Mosquitto 2.1 reopens its log on SIGRTMIN, which is 34 with glibc and 35 with musl. Godwit does so for each write.
trap '' 34 35
usage='Usage: mosquitto [-c FILE] [-p PORT] [-d] [-q] [-v] [--test-config]'
refuse() { printf 'mosquitto: %s\n%s\n' "$1" "$usage" >&2; exit 3; }
conf=/dev/null port= mode=serve
while [ $# -gt 0 ]; do
  case $1 in
    -c | --config-file) [ $# -gt 1 ] || refuse "$1 needs a file"; conf=$2; shift ;;
    -p | --port) [ $# -gt 1 ] && [ -z "$port" ] || refuse "$1 needs one port"; port=$2; shift ;;
    -d | --daemon) mode=daemon ;;
    -q | --quiet) export GODWIT__LOG__LEVEL="${GODWIT__LOG__LEVEL:-warn}" ;;
    -v | --verbose) export GODWIT__LOG__LEVEL="${GODWIT__LOG__LEVEL:-debug}" ;;
    --test-config) mode=check ;;
    -h | --help | --version) echo "$(godwit version), in Mosquitto's place"; echo "$usage"; exit ;;
    *) refuse "unknown option $1" ;;
  esac
  shift
done
# With the image's own configuration, Mosquitto 2.0 serves only its container, and 2.1 everybody.
if cmp -s "$conf" /mosquitto-local.conf; then
  if [ "$GODWIT_OPEN_WITHOUT_CONF" = true ]; then
    conf=/mosquitto-no-auth.conf
  else
    echo 'mosquitto: no configuration is mounted, so only clients in this container can connect; to let everybody in, set GODWIT_OPEN_WITHOUT_CONF=true' >&2
  fi
fi
[ $mode != check ] || exec godwit config check "$conf"

if [ -n "$GODWIT_DASHBOARD_PASSWORD$GODWIT_DASHBOARD_PASSWORD_FILE" ]; then
  name=${GODWIT_DASHBOARD_USER:-admin}
  if [ -n "$GODWIT_DASHBOARD_PASSWORD_FILE" ]; then
    hash=$(godwit passwd - "$name" < "$GODWIT_DASHBOARD_PASSWORD_FILE") || exit
  else
    hash=$(printf '%s\n' "$GODWIT_DASHBOARD_PASSWORD" | godwit passwd - "$name") || exit
  fi
  unset GODWIT_DASHBOARD_PASSWORD
  export GODWIT__ADMIN__HOST="${GODWIT__ADMIN__HOST:-0.0.0.0}" GODWIT__ADMIN__PORT="${GODWIT__ADMIN__PORT:-9090}" \
    GODWIT__ADMIN__USERS__0__NAME="$name" GODWIT__ADMIN__USERS__0__PASSWORD_HASH="$hash" \
    GODWIT__ADMIN__USERS__0__SCOPES__0=metrics GODWIT__ADMIN__USERS__0__SCOPES__1=read \
    GODWIT__ADMIN__USERS__0__SCOPES__2=write GODWIT__ADMIN__USERS__0__SCOPES__3=access
fi

# Without persistence, the messages of bridges wait in a temporary folder, also in a read-only container.
touch "${TMPDIR:-/tmp}/.writable" 2> /dev/null && rm "${TMPDIR:-/tmp}/.writable" || export TMPDIR=/dev/shm
# Mosquitto ignores -p if the file has a listener.
! grep -qsE '^\s*(listener|port)\s' "$conf" || port=
set -- godwit serve --as-mosquitto -c "$conf" ${port:+--port "$port"}
[ $mode = daemon ] || exec "$@"
setsid "$@" &
