# Build this checkout, and run a node in a container: see docs/operations/container-image.md.
#
#   docker compose --file scripts/compose.yaml up --build --wait
name: jobd
services:
  node:
    container_name: jobd
    hostname: jobd
    build:
      context: ..
      dockerfile: scripts/Dockerfile
      args:
        RELEASE: .
    ports:
      - 127.0.0.1:8080:8080
    volumes:
      - data:/data
    shm_size: 1gb # as for container jobs: Docker's 64 MB are too few for data loaders
    restart: unless-stopped
    stop_grace_period: 45s
volumes:
  data:
