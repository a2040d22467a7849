# An image with the programs alone. In the folder of the source:
#
#   docker build -f docs/deploying/Dockerfile --build-arg COMMIT=$(git rev-parse --short=12 HEAD) -t raftkv:local .
#
# The image runs as user 10001, who must own a folder that you mount at /data. Files such as a backup
# go there. The licences of the dependencies are in /NOTICES.
#
# It also runs `raftkv up`. Its nodes then divide the container's memory limit evenly.
#
# Podman keeps the health check only with `podman build --format docker`.

FROM golang:1.27 AS build
ARG VERSION=
ARG COMMIT=
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags "-s -w -X main.version=$VERSION -X main.commit=$COMMIT" \
    -o /out/ ./cmd/raftkv ./cmd/logfilter \
 && sh .ci/package/notices.sh programs >/out/NOTICES \
 && mkdir /out/empty

FROM scratch
COPY --from=build /out/raftkv /out/logfilter /out/NOTICES /
# A volume that is new gets this owner.
COPY --from=build --chown=10001:10001 --chmod=0700 /out/empty /data
COPY --from=build --chown=10001:10001 --chmod=0700 /out/empty /tmp
USER 10001:10001
VOLUME /data
WORKDIR /data
EXPOSE 6001 7001 8001 9001
# RAFTKV_ADDR names the node, and RAFTKV_TLS_CA the certificate of its authority.
HEALTHCHECK --interval=5s --timeout=4s --start-period=10m CMD ["/raftkv", "node", "health", "--ready"]
ENTRYPOINT ["/raftkv"]
CMD ["serve", "--data=/data", "--listen=0.0.0.0"]
