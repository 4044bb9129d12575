# An image with only the static programs and CA certificates.
# Build it with packaging/image, which prepares the context.
FROM scratch
COPY usr /usr
COPY ca-certificates.crt /etc/ssl/certs/
COPY node.toml /etc/rejoin/node.toml
COPY --chown=65532:65532 state /var/lib/
USER 65532:65532
ENV PATH=/usr/bin
VOLUME /var/lib/rejoin
ENTRYPOINT ["/usr/bin/rejoin"]
CMD ["node", "--config", "/etc/rejoin/node.toml"]
