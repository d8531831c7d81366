# An image that runs one member. From the root of a checkout:
#
#   docker build --file deploy/Dockerfile --tag holdfast .
#   docker run --publish 127.0.0.1:2379:2379 --volume holdfast:/var/lib/holdfast holdfast
#
# Configure the member with environment variables (ETCD_NAME, …) or with flags after the image name; "holdfast serve --help"
# lists them. Other holdfast commands also go after the image name: docker run holdfast version.

FROM golang:1.27 AS source
WORKDIR /source
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN mkdir -p /tree/var/lib /tree/etc/ssl/certs /tree/tmp \
 && cp /etc/ssl/certs/ca-certificates.crt /tree/etc/ssl/certs/ \
 && install -d -m 0700 -o 65532 -g 65532 /tree/var/lib/holdfast \
 && chmod 1777 /tree/tmp

FROM source AS build
RUN CGO_ENABLED=0 go build -trimpath -pgo=cmd/holdfast/cpu.pgo -ldflags='-s -w' -o /tree/usr/bin/holdfast ./cmd/holdfast

# Messages and the manual name the command "holdfast", so that name must work too.
FROM source AS build-kubeadm
RUN CGO_ENABLED=0 go build -trimpath -pgo=cmd/holdfast/cpu.pgo -ldflags='-s -w' -o /tree/usr/bin/holdfastd ./cmd/holdfastd
RUN ln -s holdfastd /tree/usr/bin/etcd && ln -s holdfastd /tree/usr/bin/holdfast

# --target kubeadm replaces etcd's image in kubeadm's static pod (docs/kubeadm.md). That pod runs the command "etcd" with
# keys that only root can read. It uses the host's network, so this image has no default URLs.
FROM scratch AS kubeadm
COPY --from=build-kubeadm /tree /
USER 0:0
ENV PATH=/usr/bin
CMD ["etcd"]

# The default target.
FROM scratch
COPY --from=build /tree /
USER 65532:65532
# These defaults rank below flags, ETCD_ variables and a configuration file.
ENV HOLDFAST_DEFAULT_ETCD_DATA_DIR=/var/lib/holdfast \
    HOLDFAST_DEFAULT_ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
    HOLDFAST_DEFAULT_ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379 \
    HOLDFAST_DEFAULT_ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380 \
    HOLDFAST_DEFAULT_ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381
VOLUME /var/lib/holdfast
# Client, peer, and metrics and health probe ports.
EXPOSE 2379 2380 2381
HEALTHCHECK --interval=10s --timeout=6s --start-period=60s \
    CMD ["/usr/bin/holdfast", "health", "--live", "--endpoints", "http://127.0.0.1:2381"]
ENTRYPOINT ["/usr/bin/holdfast"]
