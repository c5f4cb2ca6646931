name: bomb
type: command
cmd: &a lol
args: [*a, *a]
labels:
  one: !!python/object:os.system x
  one: two
name: again
