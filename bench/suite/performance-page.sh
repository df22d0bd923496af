#!/bin/sh
# Measures and rewrites the marked tables of docs/internals/performance.md in about 25 minutes.
# The page is updated after each step, so an aborted run keeps its finished tables.
# Arguments go to all but the last two steps, for example: --baseline ../other-checkout
set -eu
cd "$(dirname "$0")/../.."
peers=mosquitto
if command -v flashmq > /dev/null; then peers=mosquitto,flashmq; fi

bench() {
  npm run --silent bench -- --markdown --warmup 0.2 --seconds 0.8 "$@"
  node --conditions=godwit-source bench/suite/performance-page.ts
}

for name in everyday stored others tls-storm idle jvm subscriptions; do rm -f "bench/results/$name.json"; done

bench paced-1k paced-20k pairs-unbatched kilobyte shared visit tls-pairs-unbatched \
  --against "$peers" --rounds 7 --save everyday "$@"
bench pairs qos1 fan-out ws-pairs tls-connect ws-connect \
  --against "$peers" --rounds 3 --save others "$@"
bench qos1-durable --against "$peers" --rounds 7 --save stored "$@"
bench tls-storm --against mosquitto/tuned --warmup 1.5 --seconds 2 --rounds 3 "$@"
bench idle tls-idle --against mosquitto/tuned --rounds 1 --save idle "$@"
bench paced-1k pairs-unbatched pairs --against hivemq --rounds 3 --save jvm
bench subscriptions --against mosquitto/tuned
