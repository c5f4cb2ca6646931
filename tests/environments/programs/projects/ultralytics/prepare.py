"""Draw a few boxes, and label them."""

import sys
from pathlib import Path

from PIL import Image

top = Path("datasets/boxes")
for folder in ("images", "labels"):
    (top / folder).mkdir(parents=True, exist_ok=True)
first = len(list(top.glob("images/*")))
for n in range(first, first + int(sys.argv[1])):
    image = Image.new("RGB", (64, 64))
    image.paste("white", (2 * n, 16, 2 * n + 32, 48))
    image.save(top / f"images/{n}.png")
    (top / f"labels/{n}.txt").write_text(f"0 {(2 * n + 16) / 64} 0.5 0.5 0.5\n")
