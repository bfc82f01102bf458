# skein and skein-node in one image. Build it in the root of the repository:
#   docker build -f packaging/Dockerfile -t skein .
FROM rust:1.95-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends python3
WORKDIR /src
COPY . .
# The caches keep downloaded and compiled dependencies between builds.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target \
    packaging/build --out /dist tar \
    && mkdir /out && tar -xf /dist/*.tar.gz -C /out --strip-components=1

FROM debian:bookworm-slim
# Object stores and catalogs are verified with the system's certificates. Kerberos is loaded at run time.
# Policies with repositories need git.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates git libgssapi-krb5-2 && rm -rf /var/lib/apt/lists/*
# Red Hat's krb5.conf includes this folder, and fails without it.
RUN mkdir -p /etc/krb5.conf.d
# Files of a node are its user's alone; give mounted folders to this user.
RUN useradd --system --uid 7400 --create-home --home-dir /var/lib/skein skein
COPY --from=build /out/ /usr/local/
USER skein
VOLUME /var/lib/skein
# The API, and other nodes (UDP).
EXPOSE 7400/tcp 7401/udp
# `docker stop` drains; give it time: docker stop --time 90.
STOPSIGNAL SIGTERM
ENTRYPOINT ["skein-node"]
CMD ["--config", "/etc/skein/node.yaml"]
