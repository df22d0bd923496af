#!/bin/sh
# The entry point of the image that takes Mosquitto's place. Docker makes a missing data folder as root.
# If the folder cannot change its owner, the broker reports what it cannot write.
[ "$(id -u)" != 0 ] || chown -R "${PUID:-1883}:${PGID:-1883}" /mosquitto/data 2> /dev/null
exec "$@"
