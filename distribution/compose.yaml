# A broker with its data in a volume, its configuration in ./godwit.toml beside this file.
# docker compose -f distribution/compose.yaml up --build
services:
  godwit:
    build:
      context: ..
      dockerfile: distribution/Dockerfile
    image: godwit
    command: [serve, --config, /etc/godwit/godwit.toml, --data-dir, /var/lib/godwit]
    ports:
      - "1883:1883"
    volumes:
      - data:/var/lib/godwit
      - ./godwit.toml:/etc/godwit/godwit.toml:ro
    restart: unless-stopped
    # limits.closeGraceMs goes to the clients, as much to streams and queues, and as much to the disk.
    stop_grace_period: 30s
    read_only: true
    tmpfs:
      - /tmp
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: 1048576
    mem_limit: 2g

volumes:
  data:
