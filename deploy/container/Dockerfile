# From the repository's root:  docker build -f deploy/container/Dockerfile -t naru .
# The steps are in image.sh, so that the tests can run them without a container engine.
FROM debian:13-slim AS build
WORKDIR /naru
COPY deploy/packages.sh deploy/packages.txt deploy/
COPY deploy/container/image.sh deploy/container/
RUN deploy/container/image.sh packages
COPY . .
RUN deploy/container/image.sh compile && deploy/container/image.sh assemble /image

FROM scratch
COPY --from=build /image/ /
USER 10001:10001
ENV PATH=/usr/bin NARU_SOCKET=/run/naru/naru.sock
VOLUME /var/lib/naru
EXPOSE 1883 8080 7883 7883/udp
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["naru", "health"]
CMD ["narud", "-c", "/etc/naru/naru.conf"]
