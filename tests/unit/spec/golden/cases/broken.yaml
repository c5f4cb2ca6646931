name: x
type: command
args:
  - "unclosed
  - b
