"""List and delete the things that fill a node's disks: images, volumes, environments and logs."""
