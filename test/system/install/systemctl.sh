#!/bin/sh
# Stands in for systemctl where systemd is not running. It runs a unit's ExecStart as the unit's user,
# with its umask and state directory, and refuses a start after a failure as a start limit does.
now=
for word in "$@"; do
  case $word in
    --now) now=yes ;;
    -*) ;;
    *) if [ -z "$verb" ]; then verb=$word; else name=${word%.service}; fi ;;
  esac
done
state=/run/units/$name
mkdir -p /run/units
setting() { sed -n "s/^$1=//p" "/usr/lib/systemd/system/$name.service"; }
# Nothing reaps ended processes here, so a zombie counts as stopped.
active() { grep -qs '^State:.[^Z]' "/proc/$(cat "$state.pid" 2> /dev/null)/status"; }
stop() {
  if active; then kill "$(cat "$state.pid")"; fi
  while active; do sleep 0.05; done
}
start() {
  if active; then return; fi
  if [ -e "$state.failed" ]; then echo 'Start request repeated too quickly.' >&2; return 1; fi
  user=$(setting User)
  setting ExecStartPre | sh
  export STATE_DIRECTORY="/var/lib/$name"
  if [ -n "$user" ] && [ "$(stat -c %U "$STATE_DIRECTORY" 2> /dev/null)" != "$user" ]; then
    install -d -m 700 "$STATE_DIRECTORY" && chown -R "$user:" "$STATE_DIRECTORY"
  fi
  : > "$state.log"
  (cd / && umask 077 && exec setsid setpriv --reuid "${user:-root}" --regid "${user:-root}" \
    --init-groups sh -c "exec $(setting ExecStart)") < /dev/null >> "$state.log" 2>&1 &
  echo $! > "$state.pid"
  until grep -q 'listening on' "$state.log" || [ -s "/run/$name/$name.pid" ]; do
    if ! active; then touch "$state.failed"; echo "Job for $name.service failed." >&2; return 1; fi
    sleep 0.05
  done
}
case $verb in
  start) start ;;
  stop) stop ;;
  restart) stop && start ;;
  reload) active && kill -HUP "$(cat "$state.pid")" ;;
  is-active) active ;;
  reset-failed) rm -f "$state.failed" ;;
  daemon-reload) ;;
  enable | disable | is-enabled | preset)
    /usr/local/bin/real-systemctl --root=/ "$verb" "$name.service" && if [ -n "$now" ]; then stop; fi ;;
  *) echo "unexpected: systemctl $*" >&2; exit 1 ;;
esac
