# The standalone server. Build the executable first: npm run binary
#   docker build -f deploy/Dockerfile -t plasmid .
#
# With the host's shared memory, the store outlives the container. Applications reach it if they run as user 1000, on
# the host or in a container with the same -v option:
#   docker run --read-only -v /dev/shm:/dev/shm plasmid
#
# With its own shared memory, the store is lost when the container stops. Applications join it with
# --ipc=container:plasmid --user 1000:
#   docker run --read-only --name plasmid --ipc=shareable --shm-size=2g plasmid
FROM debian:12-slim
COPY build/plasmid /usr/local/bin/plasmid
USER 1000
HEALTHCHECK --interval=10s --timeout=3s CMD ["/usr/local/bin/plasmid", "ping"]
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/local/bin/plasmid", "serve"]
CMD ["main"]
