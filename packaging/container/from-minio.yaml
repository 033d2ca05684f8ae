# Leaves one MinIO container for Godwit (docs/start/MOVE.md).
# Merge these services into the Compose file that runs your MinIO.

x-root: &root
  MINIO_ROOT_USER: ${MINIO_ROOT_USER:?the name of MinIO's root user}
  MINIO_ROOT_PASSWORD: ${MINIO_ROOT_PASSWORD:?the password of MinIO's root user}

x-godwit: &godwit
  image: localhost/godwit-minio
  pull_policy: never

services:
  # Your MinIO under a new name. Keep its image, its variables and its volume, but not its ports,
  # networks or host name. It listens only on the loopback address of Godwit's container. So no
  # application can write to it, and Godwit may read from it without HTTPS.
  old-minio:
    image: minio/minio
    command: server /data --address 127.0.0.1:9090 --console-address 127.0.0.1:9091
    network_mode: service:minio
    environment:
      <<: *root
      # The proof waits until MinIO has counted its objects.
      MINIO_SCANNER_SPEED: fastest
    volumes: ["minio-data:/data"]

  # Godwit takes the name, the ports and the networks of MinIO's service, and gets a new volume.
  minio:
    <<: *godwit
    command: server /data --console-address :9001
    restart: unless-stopped
    stop_grace_period: 90s
    environment:
      <<: *root
    ports: ["127.0.0.1:9000:9000", "127.0.0.1:9001:9001"]
    volumes: ["godwit-data:/data"]

  # Migrates the users and the buckets. Once that is complete, it only asks Godwit, and exits.
  move:
    <<: *godwit
    depends_on: [old-minio, minio]
    network_mode: service:minio
    environment:
      <<: *root
      OLD_URL: http://127.0.0.1:9090
      GODWIT_ENDPOINT: http://127.0.0.1:9000
      # The region that MINIO_SITE_REGION names, if you have set it.
      AWS_REGION: us-east-1
    # The export has the users' secret keys, so it stays in memory.
    tmpfs: [/tmp]
    volumes: ["move-proofs:/proofs"]
    working_dir: /proofs
    entrypoint: [sh, -euc]
    command:
      - |
        export AWS_ACCESS_KEY_ID="$$MINIO_ROOT_USER" AWS_SECRET_ACCESS_KEY="$$MINIO_ROOT_PASSWORD"
        await() {
            curl -fs -o /dev/null --retry 300 --retry-delay 1 --retry-all-errors "$$1/minio/health/cluster" ||
                { echo "$$2 is not ready; read its log, and start everything again." >&2; exit 1; }
        }

        await "$$GODWIT_ENDPOINT" Godwit
        godwit move all old --check && exit

        await "$$OLD_URL" "The old MinIO"
        private=$$(mktemp -d)
        trap 'rm -r "$$private"' EXIT
        export MC_CONFIG_DIR="$$private/mc"
        mc alias set -- old "$$OLD_URL" "$$MINIO_ROOT_USER" "$$MINIO_ROOT_PASSWORD"
        mc admin cluster iam export old --output "$$private/users.zip" || {
            echo "The old MinIO did not export its users. One known cause is a policy with NotAction;" \
                "replace such a policy there, and start everything again." >&2
            exit 1
        }
        unzip -q "$$private/users.zip" -d "$$private/users"

        printf '%s\n' "$$MINIO_ROOT_PASSWORD" |
            godwit remote add old --url "$$OLD_URL" --access-key "$$MINIO_ROOT_USER"
        godwit move all old --frozen --users "$$private/users" --root-keys

  # This stands for your applications and your init job. Give each of them this depends_on,
  # because Godwit answers 404 for an object until it has copied that object's name.
  app:
    <<: *godwit
    depends_on:
      move: {condition: service_completed_successfully}
    environment: *root
    entrypoint: [sh, -euc]
    command:
      - |
        mc alias set -- store http://minio:9000 "$$MINIO_ROOT_USER" "$$MINIO_ROOT_PASSWORD"
        mc ls store

volumes:
  minio-data: # the volume that MinIO already has
  godwit-data:
  move-proofs:
