# An image that runs a node: see docs/operations/container-image.md. The build context is a folder
# with a release, or a checkout if RELEASE is `.`, as in compose.yaml.
#
#   python3 -m jobd.release.build dist
#   docker build --tag jobd --file scripts/Dockerfile dist

# Any Debian from version 12 on, or an image that is built on one.
ARG BASE=debian:trixie-slim

FROM ${BASE} AS base
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates python3 tini \
 && rm -rf /var/lib/apt/lists/*

FROM base AS installed
ARG RELEASE=jobd-*.zip
ARG EXTRAS=""
COPY ${RELEASE} /source/
RUN cd /source \
 && if [ -d jobd ]; then python3 -m jobd.release.build /built && cd /built; fi \
 && mv ./* /jobd.zip && rm -rf ~/.cache ~/.npm
# If the base lacks JobD's version of Python, the installer downloads it to /usr/local/jobd too.
# The node's user can't write to the environment, so its modules are compiled here.
RUN python3 -I /jobd.zip --environment /usr/local/jobd/environment \
        $(for extra in ${EXTRAS}; do echo "--extra=$extra"; done) \
 && /usr/local/jobd/environment/bin/python -m compileall -q -j 0 /usr/local/jobd/environment/lib

FROM base
RUN useradd --uid 1000 --create-home jobd && install -d -o jobd -g jobd -m 700 /data
COPY --from=installed /usr/local/jobd /usr/local/jobd
ENV PATH=/usr/local/jobd/environment/bin:$PATH JOBD_DATA=/data \
    JOBD_CFG_HTTP__BIND=0.0.0.0:8080 JOBD_CFG_TELEMETRY__METRICS=0.0.0.0:9090
USER 1000:1000
VOLUME /data
EXPOSE 8080 9090
HEALTHCHECK --start-period=1m CMD ["jobctl", "api", "GET", "/readyz"]
# tini passes signals on, and reaps orphans. Jobs can't outlive the container, so the node cancels
# them when it stops.
ENTRYPOINT ["tini", "-s", "--", "jobd", "start", "--stop-jobs"]
