name: build-image
type: container
image: alpine:3.20
cmd: sh
shell: "echo hi"
umask: "022"
module: build.js
volumes:
  - source: ./src
    target: src
  - source: ./lib
    target: /app/../etc
