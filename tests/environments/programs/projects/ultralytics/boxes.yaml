# Ultralytics looks for this path in a folder that its first run has stored in the home.
path: boxes
train: images
val: images
names: [box]
