# Images of the server and of the agent, compiled from this tree (docs/start/CONTAINERS.md):
#
#     docker build -t godwit .
#     docker build -t godwit-edge --target edge .
#     docker build -t localhost/godwit-minio --target minio .
#
# podman needs --format docker to keep the health checks.
ARG BASE=docker.io/library/debian:13-slim

FROM ${BASE} AS build
WORKDIR /src
COPY packaging/deps.sh packaging/deps.txt packaging/
RUN packaging/deps.sh compiler build events image
COPY . .
# For --version, if the tree has no .git folder.
ARG GODWIT_COMMIT
# The programs are stripped, so they need no debugging information.
ENV CFLAGS=-O2
# Debian 13's GCC has C23, and spares the image a compiler from elsewhere.
ENV CC=gcc
RUN make -s -j"$(nproc)" all events-built \
 && make -s install-godwit install-godwit-events PREFIX=/usr DESTDIR=/out/server \
 && make -s install-godwit-edge PREFIX=/usr DESTDIR=/out/edge \
 && strip --strip-unneeded /out/*/usr/bin/* /out/server/usr/lib/godwit/* \
 && packaging/container/libraries.sh /out/server >/out/server.packages \
 && packaging/container/libraries.sh /out/edge >/out/edge.packages

FROM ${BASE} AS base
# The volumes of earlier images belong to these numbers.
RUN groupadd --gid 101 godwit \
 && useradd --system --uid 100 --gid 101 --home-dir /var/lib/godwit godwit \
 && install -d -m 700 -o godwit -g godwit /var/lib/godwit /var/lib/godwit-edge /etc/godwit
COPY packaging/container/install.sh /usr/local/sbin/install-packages
COPY packaging/container/describe.sh /usr/local/sbin/describe-image
COPY packaging/sbom.sh /usr/local/sbin/sbom

FROM base AS edge
COPY --from=build /out/edge.packages /tmp/packages
RUN install-packages /tmp/packages
COPY --from=build /out/edge/ /
RUN describe-image godwit-edge
USER 100:101
VOLUME /var/lib/godwit-edge
HEALTHCHECK --interval=30s CMD ["/usr/bin/godwit-edge", "status"]
ENTRYPOINT ["/usr/bin/godwit-edge"]
CMD ["run", "--listen", "127.0.0.1:9080"]

# In MinIO's place (docs/start/DROPIN.md): as root, and without a health check.
FROM base AS minio
COPY --from=build /out/server.packages /tmp/packages
RUN echo curl minio-client unzip >>/tmp/packages && install-packages /tmp/packages \
 && ln -s godwit /usr/bin/minio && ln -s minio-client /usr/bin/mc
COPY --from=build /out/server/ /
COPY packaging/container/docker-entrypoint.sh /usr/bin/
RUN describe-image godwit
# A chosen user has no home folder, and a read-only container cannot write to /tmp.
ENV MC_CONFIG_DIR=/dev/shm/.mc
VOLUME /data
EXPOSE 9000
ENTRYPOINT ["/usr/bin/docker-entrypoint.sh"]
CMD ["server", "/data"]

# The last stage is the default.
FROM base AS server
COPY --from=build /out/server.packages /tmp/packages
RUN install-packages /tmp/packages
COPY --from=build /out/server/ /
RUN describe-image godwit
USER 100:101
VOLUME /var/lib/godwit
# 9000: S3. 9100: servers of a cluster among themselves.
EXPOSE 9000 9100
HEALTHCHECK --interval=10s --start-period=30s \
    CMD ["/usr/bin/godwit", "status", "--ready", "--data", "/var/lib/godwit"]
ENTRYPOINT ["/usr/bin/godwit"]
CMD ["server", "--data", "/var/lib/godwit", "--listen", "0.0.0.0:9000"]
