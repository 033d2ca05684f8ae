# One server (docs/start/CONTAINERS.md). packaging/container/cluster.yaml has three and a device.
name: godwit

services:
  server:
    build: .
    image: localhost/godwit
    pull_policy: never
    restart: unless-stopped
    stop_grace_period: 90s
    ports: ["127.0.0.1:9000:9000"]
    volumes: ["data:/var/lib/godwit"]

volumes:
  data:
