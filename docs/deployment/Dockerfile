# syntax=docker/dockerfile:1
# docker build -f docs/deployment/Dockerfile -t reservation-api .
FROM rust:1.100-bookworm AS build
WORKDIR /build
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/build/target \
    cargo build --release --locked --workspace && cd target/release && cp api jobs migration reservation-ctl /usr/local/bin/

FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/* \
    && useradd --system --uid 10001 --no-create-home reservation && install -d -o reservation /data
COPY --from=build /usr/local/bin/api /usr/local/bin/jobs /usr/local/bin/migration /usr/local/bin/reservation-ctl /usr/local/bin/
COPY mappings /usr/share/doc/reservation-api/mappings
# Everything but /data may be read-only.
USER 10001
WORKDIR /data
VOLUME /data
ENV LISTEN=0.0.0.0:8000
EXPOSE 8000
# No shell in between, so SIGTERM reaches the process.
CMD ["api"]
