#!/bin/sh
# Measures the timed figures of docs/internals/performance.md in about nine minutes.
# Arguments go to each run without HiveMQ, for example: --baseline ../other-checkout
set -eu
cd "$(dirname "$0")/.."
peers=mosquitto
if command -v flashmq > /dev/null; then peers=mosquitto,flashmq; fi

bench() {
  npm run --silent bench -- --markdown --warmup 0.2 --seconds 0.8 "$@"
}

bench paced-1k paced-20k pairs-unbatched kilobyte shared visit tls-pairs-unbatched \
  --against "$peers" --rounds 3 --save everyday "$@"
bench pairs qos1 fan-out qos1-durable tls-connect ws-connect \
  --against "$peers" --rounds 1 --save others "$@"
bench tls-storm --against mosquitto/tuned --warmup 1.5 --seconds 2 "$@"
bench paced-1k pairs-unbatched pairs --against hivemq --rounds 1 --save jvm
