# Three servers and a device, on one machine (docs/start/CONTAINERS.md).
name: godwit-cluster

x-godwit: &godwit
  image: localhost/godwit
  pull_policy: never

x-server: &server
  <<: *godwit
  restart: unless-stopped
  stop_grace_period: 90s
  depends_on:
    secret: {condition: service_completed_successfully}
  environment:
    # For the commands that you run in the container.
    GODWIT_ENDPOINT: https://localhost:9000
    GODWIT_CA_BUNDLE: /var/lib/godwit/identity/ca.crt
    AWS_SHARED_CREDENTIALS_FILE: /var/lib/godwit/credentials
  entrypoint:
    - sh
    - -c
    - >-
      exec godwit server --data /var/lib/godwit --drives 3 --listen 0.0.0.0:9000 --tls auto
      --name "$$0" --zone "$$0" --cluster 0.0.0.0:9100 --advertise "$$0:9100"
      --peer server1:9100 --peer server2:9100 --peer server3:9100
      --join-secret-file /etc/godwit/join-secret

x-once: &once
  <<: *godwit
  healthcheck: {disable: true}
  entrypoint: [sh, -euc]

services:
  # Creates the secret with which the servers admit each other.
  secret:
    <<: *once
    build: ../..
    network_mode: none
    volumes: ["secret:/etc/godwit"]
    command:
      - |
        umask 077
        [ -s /etc/godwit/join-secret ] || head -c 48 /dev/urandom | base64 >/etc/godwit/join-secret

  server1:
    <<: *server
    command: [server1]
    ports: ["127.0.0.1:9000:9000"]
    volumes: ["server1:/var/lib/godwit", "secret:/etc/godwit:ro"]
  server2:
    <<: *server
    command: [server2]
    ports: ["127.0.0.1:9002:9000"]
    volumes: ["server2:/var/lib/godwit", "secret:/etc/godwit:ro"]
  server3:
    <<: *server
    command: [server3]
    ports: ["127.0.0.1:9003:9000"]
    volumes: ["server3:/var/lib/godwit", "secret:/etc/godwit:ro"]

  # Creates the device's bucket and enrolment code, unless it was enrolled or revoked.
  enrol:
    <<: *once
    depends_on: [server1, server2, server3]
    environment:
      GODWIT_ENDPOINT: https://server1:9000
      GODWIT_CA_BUNDLE: /var/lib/godwit/identity/ca.crt
      AWS_SHARED_CREDENTIALS_FILE: /var/lib/godwit/credentials
    volumes: ["server1:/var/lib/godwit:ro", "code:/etc/godwit"]
    command:
      - |
        umask 077
        tries=0
        until devices=$$(godwit edge ls --json); do
            [ $$((tries += 1)) -lt 300 ]
            sleep 2
        done
        case $$devices in *'"state":"enrolled"'* | *'"state":"revoked"'*) exit 0 ;; esac
        godwit mb --ignore-existing s3://sensors
        said=$$(godwit edge enroll device --bucket sensors --seal cluster)
        echo "$$said" | sed -n '$$s/^/code = /p' >/etc/godwit/enrol.conf

  device:
    build: {context: ../.., target: edge}
    image: localhost/godwit-edge
    pull_policy: never
    restart: unless-stopped
    depends_on:
      enrol: {condition: service_completed_successfully}
    volumes: ["device:/var/lib/godwit-edge", "code:/etc/godwit:ro"]
    entrypoint: [sh, -euc]
    command:
      - |
        [ -d /var/lib/godwit-edge/identity ] || godwit-edge enroll --config /etc/godwit/enrol.conf \
            --gateway https://server1:9000,https://server2:9000,https://server3:9000
        exec godwit-edge run --listen 127.0.0.1:9080

volumes:
  secret:
  code:
  server1:
  server2:
  server3:
  device:
